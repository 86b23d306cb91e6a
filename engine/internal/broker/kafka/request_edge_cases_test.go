package kafka_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Offsets can be committed under an empty group name. Java clients up to 2.1 do that when partitions are assigned
// manually.
func TestOffsetsOfEmptyGroupName(t *testing.T) {
	b := start(t, nil)
	require.NoError(t, b.client().ProduceSync(testContext(t), &kgo.Record{Topic: "t"}).FirstErr())
	require.Eventually(t, func() bool {
		return b.roundTrip(kmsg.NewPtrFindCoordinatorRequest(), 1).(*kmsg.FindCoordinatorResponse).ErrorCode == 0
	}, 20*time.Second, 10*time.Millisecond)
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Generation = -1
	topic, partition := kmsg.NewOffsetCommitRequestTopic(), kmsg.NewOffsetCommitRequestTopicPartition()
	topic.Topic, partition.Offset = "t", 7
	topic.Partitions = append(topic.Partitions, partition)
	commit.Topics = append(commit.Topics, topic)
	require.Eventually(t, func() bool {
		return b.roundTrip(commit, 6).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode == 0
	}, 20*time.Second, 10*time.Millisecond)
	b.restart()
	require.Eventually(t, func() bool {
		r := b.roundTrip(kmsg.NewPtrOffsetFetchRequest(), 5).(*kmsg.OffsetFetchResponse)
		return r.ErrorCode == 0 && len(r.Topics) == 1 && r.Topics[0].Partitions[0].Offset == 7
	}, 20*time.Second, 10*time.Millisecond)

	join := kmsg.NewPtrJoinGroupRequest()
	join.SessionTimeoutMillis, join.ProtocolType, join.Protocols = 10_000, "consumer", []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
	assert.Equal(t, kerr.InvalidGroupID.Code, b.roundTrip(join, 5).(*kmsg.JoinGroupResponse).ErrorCode)
}

// Duplicates are an error in ListOffsets and AlterConfigs, and are merged in Metadata.
func TestDuplicateEntries(t *testing.T) {
	b := start(t, nil)
	require.NoError(t, b.client().ProduceSync(testContext(t), &kgo.Record{Topic: "t"}).FirstErr())

	list := kmsg.NewPtrListOffsetsRequest()
	topic, partition := kmsg.NewListOffsetsRequestTopic(), kmsg.NewListOffsetsRequestTopicPartition()
	topic.Topic, partition.Timestamp = "t", -1
	topic.Partitions = append(topic.Partitions, partition, partition)
	list.Topics = append(list.Topics, topic)
	offsets := b.roundTrip(list, 4).(*kmsg.ListOffsetsResponse).Topics[0].Partitions
	require.Len(t, offsets, 1)
	assert.Equal(t, kerr.InvalidRequest.Code, offsets[0].ErrorCode)

	describe, one := kmsg.NewPtrMetadataRequest(), kmsg.NewMetadataRequestTopic()
	one.Topic = new("t")
	describe.Topics = append(describe.Topics, one, one)
	assert.Len(t, b.roundTrip(describe, 9).(*kmsg.MetadataResponse).Topics, 1)

	for _, value := range []*string{nil, new("1000")} { // a missing value, then a duplicate config
		change := kmsg.NewPtrAlterConfigsRequest()
		of := kmsg.NewAlterConfigsRequestResource()
		x := kmsg.NewAlterConfigsRequestResourceConfig()
		x.Name, x.Value = "retention.ms", value
		of.ResourceType, of.ResourceName, of.Configs = kmsg.ConfigResourceTypeTopic, "t", append(of.Configs, x, x)
		change.Resources = append(change.Resources, of)
		assert.Equal(t, kerr.InvalidRequest.Code, b.roundTrip(change, 1).(*kmsg.AlterConfigsResponse).Resources[0].ErrorCode)
	}
}

// A validate-only request describes the topic without creating it.
func TestCreateTopicValidateOnly(t *testing.T) {
	b := start(t, nil)
	create, x := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewCreateTopicsRequestTopic()
	x.Topic, x.NumPartitions, x.ReplicationFactor = "t", 3, -1
	x.Configs = append(x.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: "retention.ms", Value: new("5000")})
	create.Topics, create.ValidateOnly = append(create.Topics, x), true
	for range 2 {
		r := b.roundTrip(create, 7).(*kmsg.CreateTopicsResponse).Topics[0]
		assert.Zero(t, r.ErrorCode)
		assert.Equal(t, int32(3), r.NumPartitions)
		assert.Equal(t, int16(1), r.ReplicationFactor)
		assert.Contains(t, r.Configs, kmsg.CreateTopicsResponseTopicConfig{
			Name: "retention.ms", Value: new("5000"), Source: int8(kmsg.ConfigSourceDynamicTopicConfig),
		})
	}
}

// A config value reads back exactly as the client wrote it, because Terraform compares the two strings.
func TestConfigSpellingIsPreserved(t *testing.T) {
	b := start(t, nil)
	admin := kadm.NewClient(b.client())
	written := map[string]*string{
		"cleanup.policy": new("compact, delete"), "unclean.leader.election.enable": new("TRUE"), "retention.ms": new(" 5000 "),
	}
	_, err := admin.CreateTopic(testContext(t), 1, 1, written, "t")
	require.NoError(t, err)
	read := func() map[string]*string {
		described, err := admin.DescribeTopicConfigs(testContext(t), "t")
		require.NoError(t, err)
		out := map[string]*string{}
		for _, c := range described[0].Configs {
			if written[c.Key] != nil {
				out[c.Key] = c.Value
			}
		}
		return out
	}
	assert.Equal(t, written, read())
	set := b.svc.Image().Topic("t").Settings
	assert.True(t, set.Compacts() && set.Deletes() && set.Unclean())
	b.restart()
	assert.Equal(t, written, read())

	written["cleanup.policy"] = new("delete")
	_, err = admin.AlterTopicConfigs(testContext(t), []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "cleanup.policy", Value: written["cleanup.policy"]}}, "t")
	require.NoError(t, err)
	assert.Equal(t, written, read())
}

// Connections beyond an IP address's rate quota are delayed.
func TestConnectionRateQuota(t *testing.T) {
	b := start(t, nil)
	admin := kadm.NewClient(b.client())
	each := kadm.ClientQuotaEntity{{Type: "ip"}}
	altered, err := admin.AlterClientQuotas(testContext(t), []kadm.AlterClientQuotaEntry{{
		Entity: each, Ops: []kadm.AlterClientQuotaOp{{Key: "connection_creation_rate", Value: 5}},
	}})
	require.NoError(t, err)
	require.NoError(t, altered[0].Err)
	described, err := admin.DescribeClientQuotas(testContext(t), true, []kadm.DescribeClientQuotaComponent{{Type: "ip", MatchType: kmsg.QuotasMatchTypeDefault}})
	require.NoError(t, err)
	require.Len(t, described, 1)
	assert.Equal(t, kadm.ClientQuotaValues{{Key: "connection_creation_rate", Value: 5}}, described[0].Values)
	started := time.Now()
	for range 8 {
		b.roundTrip(kmsg.NewPtrApiVersionsRequest(), 0)
	}
	assert.Greater(t, time.Since(started), 300*time.Millisecond, "eight connections with a burst allowance of five")
	_, err = admin.AlterClientQuotas(testContext(t), []kadm.AlterClientQuotaEntry{{
		Entity: each, Ops: []kadm.AlterClientQuotaOp{{Key: "connection_creation_rate", Remove: true}},
	}})
	require.NoError(t, err)
	assert.Empty(t, b.svc.Image().Quotas())
}
