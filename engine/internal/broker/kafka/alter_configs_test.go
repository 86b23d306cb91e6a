package kafka_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
	"logbook/engine/metadata"
)

const (
	opSet      = kmsg.IncrementalAlterConfigOpSet
	opAppend   = kmsg.IncrementalAlterConfigOpAppend
	opSubtract = kmsg.IncrementalAlterConfigOpSubtract
)

// withSlowCluster runs a test on brokers whose messages to each other take 10 ms.
func withSlowCluster(t *testing.T, controller string, brokers int, test func(*testing.T, *laggingCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &laggingCluster{t: t}
		c.Cluster = kafkatest.Start(t, kafkatest.Options{
			Brokers: brokers, Controller: controller, InMemory: true, Topics: map[string]int{"t": 1},
		})
		c.client = client(t, c.Cluster)
		time.Sleep(time.Second)

		c.Slow(10 * time.Millisecond)
		test(t, c)
	})
}

// stored returns the value that a resource has set.
func (x configChange) stored(image *metadata.Image) string {
	switch {
	case x.kind == kmsg.ConfigResourceTypeTopic:
		return image.Topic(x.resource).Settings[x.setting]
	case x.kind == kmsg.ConfigResourceTypeClientMetrics:
		return image.ClientMetrics(x.resource)[x.setting]
	case x.resource == "":
		return image.BrokerSettings(0)[x.setting]
	}
	return image.BrokerSettings(1)[x.setting]
}

func (x configChange) with(value string) configChange {
	x.value = value
	return x
}

func TestConcurrentListEditsAllTakeEffect(t *testing.T) {
	lists := []configChange{
		{kind: kmsg.ConfigResourceTypeTopic, resource: "t", setting: "leader.replication.throttled.replicas"},
		{kind: kmsg.ConfigResourceTypeBroker, resource: "", setting: "metric.reporters"},
		{kind: kmsg.ConfigResourceTypeBroker, resource: "1", setting: "metric.reporters"},
		{kind: kmsg.ConfigResourceTypeClientMetrics, resource: "m", setting: "metrics"},
	}
	for controller, lists := range map[string][]configChange{"quorum": lists, "manual": lists, "first-alive": lists[:1]} {
		t.Run(controller, func(t *testing.T) {
			withSlowCluster(t, controller, 3, func(t *testing.T, c *laggingCluster) {
				for _, list := range lists {
					require.NoError(t, c.edit(3, opSet, list.with("0:0,0:1,0:2,0:3")))

					var edits sync.WaitGroup
					for broker := 1; broker <= 3; broker++ {
						own := &laggingCluster{t: t, client: client(t, c.Cluster)}
						edits.Go(func() {
							added := fmt.Sprint("1:", broker)
							assert.NoError(t, own.edit(broker, opAppend, list.with(added)))
							assert.Contains(t, list.stored(c.image(broker)), added)
							assert.NoError(t, own.edit(broker, opSubtract, list.with(fmt.Sprint("0:", broker))))
						})
					}
					edits.Wait()

					time.Sleep(time.Second)
					for broker := 1; broker <= 3; broker++ {
						got := strings.Split(list.stored(c.image(broker)), ",")
						assert.ElementsMatch(t, []string{"0:0", "1:1", "1:2", "1:3"}, got, "%v on broker %d", list, broker)
					}
				}
			})
		})
	}
}

func TestListEditValues(t *testing.T) {
	policy := cleanupPolicy("t", "")
	clusterPolicy := configChange{kind: kmsg.ConfigResourceTypeBroker, setting: "log.cleanup.policy"}
	brokerPolicy := configChange{kind: kmsg.ConfigResourceTypeBroker, resource: "1", setting: "log.cleanup.policy"}
	withSlowCluster(t, "manual", 1, func(t *testing.T, c *laggingCluster) {
		for _, step := range []struct {
			op     kmsg.IncrementalAlterConfigOp
			change configChange
			want   string
		}{
			{opAppend, policy.with("compact"), "delete,compact"}, // starts from the default
			{opAppend, policy.with(" delete ,"), "delete,compact"},
			{opSubtract, policy.with("delete,other"), "compact"},
			{opSubtract, policy.with("compact"), ""},
			{opAppend, policy.with("compact,compact"), "compact"},
			{opAppend, clusterPolicy.with("compact"), "delete,compact"},
			{opSubtract, brokerPolicy.with("delete"), "compact"}, // starts from the cluster's value
		} {
			require.NoError(t, c.edit(1, step.op, step.change))
			assert.Equal(t, step.want, step.change.stored(c.image(1)), "%v", step)
		}
		assert.ErrorIs(t, c.edit(1, opAppend, policy.with("other")), kerr.InvalidConfig)
	})
}

func TestListEditOfAnotherTypeIsRefused(t *testing.T) {
	withSlowCluster(t, "manual", 1, func(t *testing.T, c *laggingCluster) {
		before := c.image(1)
		for _, x := range []configChange{
			{kmsg.ConfigResourceTypeTopic, "t", "retention.ms", "-1", false},
			{kmsg.ConfigResourceTypeTopic, "t", "compression.type", "producer", true},
			{kmsg.ConfigResourceTypeTopic, "t", "unknown", "1", false},
			{kmsg.ConfigResourceTypeBroker, "", "log.retention.ms", "5000", false},
			{kmsg.ConfigResourceTypeGroupConfig, "g", metadata.ShareLock, "5000", false},
			{kmsg.ConfigResourceTypeClientMetrics, "m", "interval.ms", "5000", false},
		} {
			assert.ErrorIs(t, c.edit(1, opAppend, x), kerr.InvalidConfig, "%v", x)
			assert.ErrorIs(t, c.edit(1, opSubtract, x), kerr.InvalidConfig, "%v", x)
		}
		assert.Same(t, before, c.image(1))
	})
}
