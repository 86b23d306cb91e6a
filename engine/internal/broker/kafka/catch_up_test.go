package kafka_test

import (
	"fmt"
	"log/slog"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/controller"
	"logbook/engine/internal/broker/access"
	"logbook/engine/kafkatest"
	"logbook/engine/metadata"
	"logbook/engine/server"
	"logbook/engine/server/servertest"
)

// laggingCluster has a slow network, so its other broker learns of a change after the client does.
type laggingCluster struct {
	*kafkatest.Cluster
	t                 *testing.T
	client            *kgo.Client
	log               servertest.Log
	controller, other int
}

func withLaggingCluster(t *testing.T, test func(*testing.T, *laggingCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &laggingCluster{t: t}
		c.Cluster = kafkatest.Start(t, kafkatest.Options{
			Brokers: 3, InMemory: true, Topics: map[string]int{"old": 1},
			Logger:    slog.New(slog.NewTextHandler(&c.log, nil)),
			Configure: func(_ int, c *server.Config) { c.SuperUsers = []string{access.Anonymous} },
		})
		c.client = client(t, c.Cluster)
		time.Sleep(time.Second)

		c.Slow(10 * time.Millisecond)
		c.controller = int(c.Server(1).Service().ControllerID())
		c.other = c.controller%3 + 1
		test(t, c)
	})
}

func (c *laggingCluster) image(broker int) *metadata.Image {
	return c.Server(broker).Service().Image()
}

func (c *laggingCluster) commitIndex() uint64 {
	index := make(chan uint64, 1)
	c.Server(c.controller).Service().Quorum(func(q *controller.QuorumStatus) { index <- q.Committed })
	return <-index
}

// isolateOther leaves the other broker without a controller.
func (c *laggingCluster) isolateOther() {
	require.NoError(c.t, kerr.ErrorForCode(c.deleteACLs().ErrorCode)) // connects the client
	c.Cut(c.other, c.controller)
	c.Cut(c.other, c.other%3+1)
}

// createTopic creates the compacted topic "new", which the other broker does not know yet.
func (c *laggingCluster) createTopic() {
	settings := map[string]*string{"cleanup.policy": new("compact")}
	_, err := kadm.NewClient(c.client).CreateTopic(testContext(c.t), 1, 3, settings, "new")
	require.NoError(c.t, err)
	require.Nil(c.t, c.image(c.other).Topic("new"))
}

// deleteACLs deletes every ACL, through the other broker.
func (c *laggingCluster) deleteACLs() kmsg.DeleteACLsResponseResult {
	q := &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}}}
	r, err := q.RequestWith(testContext(c.t), c.client.Broker(c.other))
	require.NoError(c.t, err)
	return r.Results[0]
}

// configChange is a change of one setting.
type configChange struct {
	kind                     kmsg.ConfigResourceType
	resource, setting, value string
	validateOnly             bool
}

func cleanupPolicy(topic, value string) configChange {
	return configChange{kmsg.ConfigResourceTypeTopic, topic, "cleanup.policy", value, false}
}

func (c *laggingCluster) edit(broker int, op kmsg.IncrementalAlterConfigOp, x configChange) error {
	q := &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: x.validateOnly}
	q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: x.kind, ResourceName: x.resource,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: x.setting, Op: op, Value: &x.value},
		},
	}}
	r, err := q.RequestWith(testContext(c.t), c.client.Broker(broker))
	require.NoError(c.t, err)
	return kerr.ErrorForCode(r.Resources[0].ErrorCode)
}

// set makes a change through the controller, which the other broker does not know yet.
func (c *laggingCluster) set(x configChange) {
	before := c.image(c.other)
	require.NoError(c.t, c.edit(c.controller, kmsg.IncrementalAlterConfigOpSet, x))
	require.Same(c.t, before, c.image(c.other))
}

// append adds to a list, through the other broker.
func (c *laggingCluster) append(x configChange) error {
	return c.edit(c.other, kmsg.IncrementalAlterConfigOpAppend, x)
}

// replace makes x its resource's only setting, through the other broker.
func (c *laggingCluster) replace(x configChange) error {
	q := &kmsg.AlterConfigsRequest{ValidateOnly: x.validateOnly}
	q.Resources = []kmsg.AlterConfigsRequestResource{{
		ResourceType: x.kind, ResourceName: x.resource,
		Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: x.setting, Value: &x.value}},
	}}
	r, err := q.RequestWith(testContext(c.t), c.client.Broker(c.other))
	require.NoError(c.t, err)
	return kerr.ErrorForCode(r.Resources[0].ErrorCode)
}

// A DeleteAcls request that matches nothing only catches up.
func TestCatchUpWaitsAndWritesNothing(t *testing.T) {
	// The empty change names the group "any", which a user may have too.
	for _, group := range []string{"any", "another"} {
		withLaggingCluster(t, func(t *testing.T, c *laggingCluster) {
			kind := kmsg.ConfigResourceTypeGroupConfig
			c.set(configChange{kind, group, "share.auto.offset.reset", "earliest", false})
			index := c.commitIndex()
			audited := c.log.Count("admin: ")

			require.Zero(t, c.deleteACLs().ErrorCode)
			assert.Equal(t, "earliest", c.image(c.other).GroupSettings(group)["share.auto.offset.reset"])

			time.Sleep(time.Second)
			assert.Equal(t, index, c.commitIndex())
			assert.Equal(t, audited, c.log.Count("admin: "))
		})
	}
}

func TestDeleteACLsRightAfterCreate(t *testing.T) {
	withLaggingCluster(t, func(t *testing.T, c *laggingCluster) {
		q := &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "t",
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:bob", Host: "*",
			Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}}
		created, err := q.RequestWith(testContext(t), c.client.Broker(c.controller))
		require.NoError(t, err)
		require.Zero(t, created.Results[0].ErrorCode)
		require.Empty(t, c.image(c.other).Rules())

		assert.Len(t, c.deleteACLs().MatchingACLs, 1)
		assert.Empty(t, c.image(c.controller).Rules())
	})
}

// A broker without a controller cannot know that no ACL matches.
func TestDeleteACLsWithoutAController(t *testing.T) {
	withLaggingCluster(t, func(t *testing.T, c *laggingCluster) {
		c.isolateOther()

		err := kerr.ErrorForCode(c.deleteACLs().ErrorCode)
		assert.True(t, kerr.IsRetriable(err), "got %v", err)
		assert.Equal(t, 1, c.log.Count("admin: change_rules failed"))
		assert.Zero(t, c.log.Count("alter_group"))
	})
}

func TestAlterConfigsRightAfterCreate(t *testing.T) {
	withLaggingCluster(t, func(t *testing.T, c *laggingCluster) {
		c.createTopic()

		require.NoError(t, c.append(cleanupPolicy("new", "delete")))
		assert.Equal(t, "compact,delete", c.image(c.other).Topic("new").Settings["cleanup.policy"])
		assert.ErrorIs(t, c.append(cleanupPolicy("missing", "delete")), kerr.UnknownTopicOrPartition)
	})
}

func TestListEditRightAfterSet(t *testing.T) {
	withLaggingCluster(t, func(t *testing.T, c *laggingCluster) {
		c.set(cleanupPolicy("old", "compact"))

		require.NoError(t, c.append(cleanupPolicy("old", "compact")))
		assert.Equal(t, "compact", c.image(c.other).Topic("old").Settings["cleanup.policy"])
	})
}

func TestListEditOfClusterDefaultsRightAfterSet(t *testing.T) {
	withLaggingCluster(t, func(t *testing.T, c *laggingCluster) {
		change := configChange{kmsg.ConfigResourceTypeBroker, "", "log.cleanup.policy", "compact", false}
		c.set(change)

		change.value = "delete"
		require.NoError(t, c.append(change))
		assert.Equal(t, "compact,delete", c.image(c.other).BrokerSettings(0)[change.setting])
	})
}

// AlterConfigs removes the settings that it leaves out, even one that was set a moment ago.
func TestReplaceRightAfterSet(t *testing.T) {
	for kind, x := range map[kmsg.ConfigResourceType]struct{ resource, first, second string }{
		kmsg.ConfigResourceTypeTopic:         {"old", "retention.ms", "segment.ms"},
		kmsg.ConfigResourceTypeBroker:        {"", "log.retention.ms", "log.roll.ms"},
		kmsg.ConfigResourceTypeGroupConfig:   {"g", metadata.ShareLock, metadata.ShareSession},
		kmsg.ConfigResourceTypeClientMetrics: {"m", "interval.ms", "metrics"},
	} {
		t.Run(kind.String(), func(t *testing.T) {
			withLaggingCluster(t, func(t *testing.T, c *laggingCluster) {
				c.set(configChange{kind, x.resource, x.first, "60000", false})
				require.NoError(t, c.replace(configChange{kind, x.resource, x.second, "60000", false}))

				image := c.image(c.controller)
				all := map[string]string{}
				maps.Copy(all, image.Topic("old").Settings)
				maps.Copy(all, image.BrokerSettings(0))
				maps.Copy(all, image.GroupSettings("g"))
				maps.Copy(all, image.ClientMetrics("m"))
				assert.Equal(t, map[string]string{x.second: "60000"}, all)
			})
		})
	}
}

// A validation needs the controller only to look for an unknown topic.
func TestValidateOnlyOnALaggingBroker(t *testing.T) {
	for name, alter := range map[string]func(*laggingCluster, configChange) error{
		"AlterConfigs":            (*laggingCluster).replace,
		"IncrementalAlterConfigs": (*laggingCluster).append,
	} {
		t.Run(name, func(t *testing.T) {
			withLaggingCluster(t, func(t *testing.T, c *laggingCluster) {
				change := cleanupPolicy("new", "delete")
				change.validateOnly = true
				c.createTopic()
				index := c.commitIndex()

				assert.NoError(t, alter(c, change))
				assert.Equal(t, index, c.commitIndex())

				began := time.Now()
				assert.NoError(t, alter(c, change))
				assert.Zero(t, time.Since(began), "it asked the controller about a known topic")

				c.isolateOther()
				assert.NoError(t, alter(c, change))
			})
		})
	}
}

func TestRequestCatchesUpOnce(t *testing.T) {
	withLaggingCluster(t, func(t *testing.T, c *laggingCluster) {
		replace := &kmsg.AlterConfigsRequest{}
		edit := &kmsg.IncrementalAlterConfigsRequest{}
		for i := range 100 {
			const kind = kmsg.ConfigResourceTypeTopic
			name := fmt.Sprint("missing-", i)
			replace.Resources = append(replace.Resources,
				kmsg.AlterConfigsRequestResource{ResourceType: kind, ResourceName: name})
			edit.Resources = append(edit.Resources,
				kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name})
		}

		for _, q := range []kmsg.Request{replace, edit} {
			began := time.Now()
			_, err := c.client.Broker(c.other).Request(testContext(t), q)
			require.NoError(t, err)
			assert.Less(t, time.Since(began), 200*time.Millisecond, "a round trip takes 20 ms")
		}
	})
}
