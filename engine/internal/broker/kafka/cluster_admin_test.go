package kafka_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Admin responses contain the fields and values that Kafka's command-line tools rely on.
func TestResponsesSuitAdminTools(t *testing.T) {
	b := start(t, nil)
	c := b.client()
	require.NoError(t, c.ProduceSync(testContext(t), &kgo.Record{Topic: "t", Value: []byte("x")}).FirstErr())

	topics := kmsg.NewPtrDescribeTopicPartitionsRequest()
	topics.ResponsePartitionLimit = 100
	topic := kmsg.NewDescribeTopicPartitionsRequestTopic()
	topic.Topic = "t"
	topics.Topics = append(topics.Topics, topic)
	described, err := topics.RequestWith(testContext(t), c)
	require.NoError(t, err)
	require.Len(t, described.Topics[0].Partitions, 2)
	for _, p := range described.Topics[0].Partitions {
		assert.NotNil(t, p.EligibleLeaderReplicas, "the Java client fails on null")
		assert.NotNil(t, p.LastKnownELR)
	}

	list := kmsg.NewPtrListConfigResourcesRequest()
	all, err := list.RequestWith(testContext(t), c)
	require.NoError(t, err)
	got := map[string]int8{}
	for _, r := range all.ConfigResources {
		got[r.Name] = r.Type
	}
	delete(got, "__consumer_offsets") // ignore the internal topic, which is created on first use
	assert.Equal(t, map[string]int8{"t": int8(kmsg.ConfigResourceTypeTopic), "1": int8(kmsg.ConfigResourceTypeBroker)}, got)
	list.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeBroker)}
	all, err = list.RequestWith(testContext(t), c)
	require.NoError(t, err)
	assert.Len(t, all.ConfigResources, 1)

	quotas, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(testContext(t), c)
	require.NoError(t, err)
	assert.Zero(t, quotas.ErrorCode)
	assert.NotNil(t, quotas.Entries, "must be empty rather than null")
}

// Dynamic broker configs can be set per broker or as a cluster-wide default.
func TestDynamicBrokerConfigs(t *testing.T) {
	b := start(t, nil)
	admin := kadm.NewClient(b.client())
	const backoff = "log.cleaner.backoff.ms"
	value := func() (string, kmsg.ConfigSource) {
		all, err := admin.DescribeBrokerConfigs(testContext(t), 1)
		require.NoError(t, err)
		for _, c := range all[0].Configs {
			if c.Key == backoff {
				return *c.Value, c.Source
			}
		}
		return "", 0
	}
	alter := func(op kadm.IncrementalOp, name, v string, of ...int32) error {
		r, err := admin.AlterBrokerConfigs(testContext(t), []kadm.AlterConfig{{Op: op, Name: name, Value: &v}}, of...)
		require.NoError(t, err)
		return r[0].Err
	}
	is := func(want string, from kmsg.ConfigSource) {
		t.Helper()
		v, source := value()
		assert.Equal(t, []any{want, from}, []any{v, source})
	}
	is("30000", kmsg.ConfigSourceStaticBrokerConfig)
	require.NoError(t, alter(kadm.SetConfig, backoff, "2000"))
	is("2000", kmsg.ConfigSourceDynamicDefaultBrokerConfig)
	require.NoError(t, alter(kadm.SetConfig, backoff, "1000", 1))
	is("1000", kmsg.ConfigSourceDynamicBrokerConfig)
	b.restart()
	is("1000", kmsg.ConfigSourceDynamicBrokerConfig)
	require.NoError(t, alter(kadm.DeleteConfig, backoff, "", 1))
	is("2000", kmsg.ConfigSourceDynamicDefaultBrokerConfig)

	assert.ErrorIs(t, alter(kadm.SetConfig, backoff, "soon", 1), kerr.InvalidConfig)
	assert.ErrorIs(t, alter(kadm.SetConfig, "log.dirs", "/tmp", 1), kerr.InvalidConfig, "static config")
}

// Feature levels cannot be changed.
func TestFeatures(t *testing.T) {
	b := start(t, nil)
	q := kmsg.NewPtrUpdateFeaturesRequest()
	for name, want := range map[string]error{"group.version": nil, "something.new": kerr.InvalidUpdateVersion} {
		u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
		u.Feature, u.MaxVersionLevel, u.UpgradeType = name, 1, 1
		q.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{u}
		r, err := q.RequestWith(testContext(t), b.client())
		require.NoError(t, err)
		assert.Equal(t, want, kerr.ErrorForCode(r.ErrorCode), name)
	}
}
