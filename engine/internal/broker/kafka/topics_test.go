package kafka_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
)

// A deleted topic can be recreated immediately, even before all brokers have applied the deletion.
func TestRecreateTopic(t *testing.T) { synctest.Test(t, testRecreateTopic) }

func testRecreateTopic(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
	a := kadm.NewClient(client(t, c))
	for range 40 {
		_, err := a.CreateTopic(t.Context(), 2, 3, nil, "again")
		require.NoError(t, err)
		p := client(t, c, kgo.DefaultProduceTopic("again")) // a new client has no stale metadata
		require.NoError(t, p.ProduceSync(t.Context(), kgo.StringRecord("x")).FirstErr())
		p.Close()
		_, err = a.DeleteTopic(t.Context(), "again")
		require.NoError(t, err)
	}
}

// A partition is reassigned through the Kafka API while it receives writes.
func TestReassignment(t *testing.T) { synctest.Test(t, testReassignment) }

func testReassignment(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 4, InMemory: true})
	p := client(t, c)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	require.NoError(t, p.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("a")}).FirstErr())
	before := c.Server(1).Service().Image().Topic("t").Partitions[0].Replicas
	var to []int32
	for id := int32(4); len(to) < 3; id-- { // choose three target brokers, starting with broker 4, which has no replica yet
		to = append(to, id)
	}
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	rt := kmsg.NewAlterPartitionAssignmentsRequestTopic()
	rt.Topic = "t"
	rp := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
	rp.Replicas = to
	rt.Partitions = append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	resp, err := req.RequestWith(ctx, p)
	require.NoError(t, err)
	require.Zero(t, resp.Topics[0].Partitions[0].ErrorCode, "from %v", before)
	for i := range 20 {
		require.NoError(t, p.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: fmt.Append(nil, i)}).FirstErr())
	}
	require.Eventually(t, func() bool {
		moving, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, p)
		return err == nil && len(moving.Topics) == 0 && c.Leader("t", 0) == 4
	}, 20*time.Second, 20*time.Millisecond)
	assert.Len(t, readAll(t, client(t, c, kgo.ConsumeTopics("t")), 21)[0], 21)
	rt.Partitions[0].Replicas = nil
	resp, err = req.RequestWith(ctx, p)
	require.NoError(t, err)
	assert.Equal(t, kerr.NoReassignmentInProgress.Code, resp.Topics[0].Partitions[0].ErrorCode)
}

// Topics are created, configured and deleted through the Kafka API, with Kafka's error codes.
func TestTopicAdministration(t *testing.T) {
	b := start(t, nil)
	c := b.client()
	create := func(name string, partitions int32, replication int16, config ...string) int16 {
		q := kmsg.NewPtrCreateTopicsRequest()
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, partitions, replication
		for i := 0; i+1 < len(config); i += 2 {
			x := kmsg.NewCreateTopicsRequestTopicConfig()
			x.Name, x.Value = config[i], &config[i+1]
			topic.Configs = append(topic.Configs, x)
		}
		q.Topics = append(q.Topics, topic)
		r, err := q.RequestWith(testContext(t), c)
		require.NoError(t, err)
		return r.Topics[0].ErrorCode
	}
	assert.Zero(t, create("t", 3, -1, "retention.ms", "1000"))
	for name, x := range map[string][2]int16{
		"again":              {create("t", 3, 1), kerr.TopicAlreadyExists.Code},
		"bad name":           {create("a b", 3, 1), kerr.InvalidTopicException.Code},
		"no partitions":      {create("x", 0, 1), kerr.InvalidPartitions.Code},
		"too many replicas":  {create("x", 1, 2), kerr.InvalidReplicationFactor.Code},
		"a bad setting":      {create("x", 1, 1, "retention.ms", "soon"), kerr.InvalidConfig.Code},
		"an unknown setting": {create("x", 1, 1, "retention", "1"), kerr.InvalidConfig.Code},
	} {
		assert.Equal(t, x[1], x[0], name)
	}
	configs := kmsg.NewPtrDescribeConfigsRequest()
	res := kmsg.NewDescribeConfigsRequestResource()
	res.ResourceType, res.ResourceName = kmsg.ConfigResourceTypeTopic, "t"
	configs.Resources = append(configs.Resources, res)
	described, err := configs.RequestWith(testContext(t), c)
	require.NoError(t, err)
	at := slices.IndexFunc(described.Resources[0].Configs, func(x kmsg.DescribeConfigsResponseResourceConfig) bool { return x.Name == "retention.ms" })
	assert.Equal(t, "1000", *described.Resources[0].Configs[at].Value)

	del := kmsg.NewPtrDeleteTopicsRequest()
	del.TopicNames = []string{"t"}
	dt := kmsg.NewDeleteTopicsRequestTopic()
	dt.Topic = new("t")
	del.Topics = append(del.Topics, dt)
	gone, err := del.RequestWith(testContext(t), c)
	require.NoError(t, err)
	assert.Zero(t, gone.Topics[0].ErrorCode)
	assert.Zero(t, create("t", 1, 1), "recreating the topic")
}
