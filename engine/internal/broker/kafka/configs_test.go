package kafka_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// configs describes a resource's configs, including synonyms.
func (b *broker) configs(kind kmsg.ConfigResourceType, name string) map[string]kmsg.DescribeConfigsResponseResourceConfig {
	b.t.Helper()
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.IncludeSynonyms, q.IncludeDocumentation = true, true
	q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name}}
	r := b.roundTrip(q, 4).(*kmsg.DescribeConfigsResponse).Resources[0]
	require.Zero(b.t, r.ErrorCode)
	out := map[string]kmsg.DescribeConfigsResponseResourceConfig{}
	for _, c := range r.Configs {
		out[c.Name] = c
	}
	return out
}

func synonyms(c kmsg.DescribeConfigsResponseResourceConfig) (out []string) {
	for _, s := range c.ConfigSynonyms {
		out = append(out, s.Source.String()+" "+s.Name+"="+*s.Value)
	}
	return out
}

// The topic configs that Terraform, MirrorMaker and Kafka's tools use can be set, described with their source, and deleted.
func TestTopicConfigs(t *testing.T) {
	b := start(t, nil)
	admin := kadm.NewClient(b.client())
	set := map[string]*string{
		"cleanup.policy":            new("compact, delete"),
		"min.cleanable.dirty.ratio": new("0.01"),
		"flush.messages":            new("10000"),
		"segment.jitter.ms":         new("1000"),
		"retention.ms":              new("5000"),
	}
	for _, name := range []string{"t", "__debezium-heartbeat.pg"} {
		r, err := admin.CreateTopic(testContext(t), 1, 1, set, name)
		require.NoError(t, err)
		require.NoError(t, r.Err)
	}
	is := b.configs(kmsg.ConfigResourceTypeTopic, "t")
	assert.Equal(t, "compact, delete", *is["cleanup.policy"].Value)
	assert.Equal(t, kmsg.ConfigSourceDynamicTopicConfig, is["flush.messages"].Source)
	assert.Contains(t, *is["segment.jitter.ms"].Documentation, "without effect")
	assert.NotContains(t, *is["retention.ms"].Documentation, "without effect")
	assert.Equal(t, []string{"DYNAMIC_TOPIC_CONFIG retention.ms=5000", "DEFAULT_CONFIG log.retention.ms=-1"}, synonyms(is["retention.ms"]))

	alter := func(op kadm.IncrementalOp, name string, value *string) error {
		r, err := admin.AlterTopicConfigs(testContext(t), []kadm.AlterConfig{{Op: op, Name: name, Value: value}}, "t")
		require.NoError(t, err)
		return r[0].Err
	}
	for _, name := range []string{"preallocate", "leader.replication.throttled.replicas", "remote.storage.enable", "nonsense"} {
		assert.NoError(t, alter(kadm.DeleteConfig, name, nil), "%s is not set, and can be deleted", name)
	}
	assert.NoError(t, alter(kadm.SetConfig, "leader.replication.throttled.replicas", new("0:1")))
	assert.NoError(t, alter(kadm.AppendConfig, "leader.replication.throttled.replicas", new("0:2, 0:3")))
	assert.Equal(t, "0:1,0:2,0:3", *b.configs(kmsg.ConfigResourceTypeTopic, "t")["leader.replication.throttled.replicas"].Value)
	assert.ErrorIs(t, alter(kadm.SetConfig, "nonsense", new("1")), kerr.InvalidConfig)
	assert.ErrorIs(t, alter(kadm.SetConfig, "remote.storage.enable", new("true")), kerr.InvalidConfig)
	assert.ErrorIs(t, alter(kadm.SetConfig, "retention.ms", nil), kerr.InvalidRequest)
	b.restart()
	assert.Equal(t, "10000", *b.configs(kmsg.ConfigResourceTypeTopic, "t")["flush.messages"].Value)
}

// Dynamic broker configs are the defaults for topics and appear as synonyms.
func TestTopicsInheritBrokerConfigs(t *testing.T) {
	b := start(t, nil)
	admin := kadm.NewClient(b.client())
	r, err := admin.CreateTopic(testContext(t), 1, 1, nil, "t")
	require.NoError(t, err)
	require.NoError(t, r.Err)
	alter := func(name, value string, of ...int32) error {
		r, err := admin.AlterBrokerConfigs(testContext(t), []kadm.AlterConfig{{Name: name, Value: &value}}, of...)
		require.NoError(t, err)
		return r[0].Err
	}
	require.NoError(t, alter("log.retention.ms", " 100000000 "))
	require.NoError(t, alter("log.retention.ms", "5000", 1))
	require.NoError(t, alter("leader.replication.throttled.rate", "1000000", 1))
	require.NoError(t, alter("num.io.threads", "16"))
	assert.Equal(t, []string{
		"DYNAMIC_BROKER_CONFIG log.retention.ms=5000", "DYNAMIC_DEFAULT_BROKER_CONFIG log.retention.ms=100000000", "DEFAULT_CONFIG log.retention.ms=-1",
	}, synonyms(b.configs(kmsg.ConfigResourceTypeTopic, "t")["retention.ms"]))
	all := b.configs(kmsg.ConfigResourceTypeBroker, "1")
	assert.Greater(t, len(all), 200)
	assert.Equal(t, "5000", *all["log.retention.ms"].Value)
	assert.Equal(t, "16", *all["num.io.threads"].Value)
	assert.True(t, all["log.dirs"].ReadOnly)
	clusterWide := b.configs(kmsg.ConfigResourceTypeBroker, "")
	assert.Len(t, clusterWide, 2, "only the cluster-wide configs")
	assert.Equal(t, "100000000", *clusterWide["log.retention.ms"].Value)
	for name, value := range map[string]string{
		"log.retention.ms": "a week", "num.io.threads": "0", "ssl.keystore.location": "/x", "log.dirs": "/x", "nonsense": "1", "log.cleanup.policy": "keep",
	} {
		assert.ErrorIs(t, alter(name, value), kerr.InvalidConfig, name)
	}
}

// Client metrics subscriptions are stored and listed.
func TestClientMetricsSubscriptions(t *testing.T) {
	b := start(t, nil)
	alter := func(op kmsg.IncrementalAlterConfigOp, name, value string) int16 {
		q := kmsg.NewPtrIncrementalAlterConfigsRequest()
		q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: 16, ResourceName: "m1", Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Op: op, Value: &value}},
		}}
		return b.roundTrip(q, 1).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode
	}
	names := func() (out []string) {
		for _, r := range b.roundTrip(kmsg.NewPtrListConfigResourcesRequest(), 0).(*kmsg.ListConfigResourcesResponse).ConfigResources {
			out = append(out, r.Name)
		}
		return out
	}
	assert.Empty(t, names())
	require.Zero(t, alter(kmsg.IncrementalAlterConfigOpSet, "interval.ms", "1000"))
	require.Zero(t, alter(kmsg.IncrementalAlterConfigOpSet, "metrics", "org.apache.kafka."))
	assert.Equal(t, kerr.InvalidConfig.Code, alter(kmsg.IncrementalAlterConfigOpSet, "interval.ms", "1"))
	b.restart()
	assert.Equal(t, []string{"m1"}, names())
	assert.Equal(t, "1000", *b.configs(16, "m1")["interval.ms"].Value)
	require.Zero(t, alter(kmsg.IncrementalAlterConfigOpDelete, "interval.ms", ""))
	require.Zero(t, alter(kmsg.IncrementalAlterConfigOpDelete, "metrics", ""))
	assert.Empty(t, names())
}

// A broker has one logger, whose level is shown and cannot be changed while it runs.
func TestLoggerLevelIsReadOnly(t *testing.T) {
	b := start(t, nil)
	root := b.configs(kmsg.ConfigResourceTypeBrokerLogger, "1")["root"]
	assert.Equal(t, "FATAL", *root.Value, "the test's broker logs nothing")
	assert.True(t, root.ReadOnly)
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: "1",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "root", Value: new("DEBUG")}},
	}}
	assert.Equal(t, kerr.InvalidRequest.Code, b.roundTrip(q, 1).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode)
}

// As in Kafka, a topic's min.insync.replicas reads back as it was set, even if it exceeds the replica count.
func TestMinISRAboveReplicaCountReadsBackUnchanged(t *testing.T) {
	b := start(t, nil)
	_, err := kadm.NewClient(b.client()).CreateTopic(testContext(t), 1, 1, map[string]*string{"min.insync.replicas": new("2")}, "t")
	require.NoError(t, err)
	assert.Equal(t, "2", *b.configs(kmsg.ConfigResourceTypeTopic, "t")["min.insync.replicas"].Value)
}
