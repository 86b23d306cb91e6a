package kafka_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/record"
)

// edgeCases returns requests with unusual values: defaults, obsolete configs, empty lists, long names and duplicates.
// The requests need an existing group named "g" and a topic named "made7" with two partitions.
func edgeCases(t *testing.T) (out []requestCase) {
	add := func(q requestCase) { out = append(out, q) }
	text := kmsg.StringPtr
	addTopicEdgeCases(add)
	addConfigEdgeCases(add)
	addDataEdgeCases(t, add)
	addGroupEdgeCases(add)

	for name, timeout := range map[string]int32{"no timeout": 0, "a negative timeout": -1} {
		add(newCase(name, 0, func(q *kmsg.InitProducerIDRequest, _ int16) {
			q.TransactionalID, q.TransactionTimeoutMillis = text("tx3"), timeout
		}))
	}
	add(newCase("an unknown producer", 0, func(q *kmsg.AddOffsetsToTxnRequest, _ int16) {
		q.TransactionalID, q.ProducerID, q.Group = "unknown", 77, "g"
	}))
	add(newCase("an unknown producer", 0, func(q *kmsg.TxnOffsetCommitRequest, _ int16) {
		q.TransactionalID, q.ProducerID, q.Group = "unknown", 77, "g"
		x, p := kmsg.NewTxnOffsetCommitRequestTopic(), kmsg.NewTxnOffsetCommitRequestTopicPartition()
		x.Topic, p.Offset = "made7", 1
		x.Partitions = append(x.Partitions, p)
		q.Topics = append(q.Topics, x)
	}))
	add(newCase("an unknown state", 0, func(q *kmsg.ListTransactionsRequest, _ int16) { q.StateFilters = []string{"Nonsense"} }))
	add(newCase("an invalid pattern", 2, func(q *kmsg.ListTransactionsRequest, _ int16) { q.TransactionalIDPattern = text("(") }))
	add(newCase("an unknown partition", 0, func(q *kmsg.DescribeProducersRequest, _ int16) {
		q.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: "made7", Partitions: []int32{9}}, {Topic: "nothing", Partitions: []int32{0}}}
	}))

	add(newCase("a rule, without an authorizer", 0, func(q *kmsg.CreateACLsRequest, _ int16) {
		x := kmsg.NewCreateACLsRequestCreation()
		x.ResourceType, x.ResourceName, x.Principal, x.Host = kmsg.ACLResourceTypeTopic, "made7", "User:u", "*"
		x.Operation, x.PermissionType = kmsg.ACLOperationRead, kmsg.ACLPermissionTypeAllow
		q.Creations = append(q.Creations, x)
	}))
	for name, x := range map[string]kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		"too few iterations":    {Name: "u", Mechanism: 1, Iterations: 1},
		"an unknown mechanism":  {Name: "u", Mechanism: 9, Iterations: 8192},
		"a user without a name": {Mechanism: 1, Iterations: 8192},
	} {
		x.Salt, x.SaltedPassword = []byte("salt"), []byte("password")
		add(newCase(name, 0, func(q *kmsg.AlterUserSCRAMCredentialsRequest, _ int16) {
			q.Upsertions = []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{x}
		}))
	}
	add(newCase("deleting an unknown user", 0, func(q *kmsg.AlterUserSCRAMCredentialsRequest, _ int16) {
		q.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "nobody", Mechanism: 1}}
	}))
	add(newCase("without authentication", 0, func(q *kmsg.SASLHandshakeRequest, _ int16) { q.Mechanism = "PLAIN" }))
	add(newCase("all", 0, func(*kmsg.DescribeUserSCRAMCredentialsRequest, int16) {}))
	for name, x := range map[string]kmsg.AlterClientQuotasRequestEntry{
		"a quota for an address": {
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "ip", Name: text("127.0.0.9")}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "connection_creation_rate", Value: 100}},
		},
		"a quota for an invalid IP": {
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "ip", Name: text("no address")}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "connection_creation_rate", Value: 100}},
		},
		"a byte quota for an IP": {
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "ip", Name: text("127.0.0.9")}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 100}},
		},
		"an address and a user": {
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "ip", Name: text("127.0.0.9")}, {Type: "user", Name: text("u")}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "connection_creation_rate", Value: 100}},
		},
		"a negative quota": {
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: text("u")}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: -5}},
		},
		"a quota without an entity": {Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 5}}},
		"an unknown kind": {
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "nonsense", Name: text("u")}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 5}},
		},
		"removing a missing quota": {
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: text("nobody")}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Remove: true}},
		},
	} {
		add(newCase(name, 0, func(q *kmsg.AlterClientQuotasRequest, _ int16) { q.Entries = []kmsg.AlterClientQuotasRequestEntry{x} }))
	}
	for _, kind := range []string{"ip", "user", "nonsense"} {
		add(newCase("of kind "+kind, 0, func(q *kmsg.DescribeClientQuotasRequest, _ int16) {
			q.Components = []kmsg.DescribeClientQuotasRequestComponent{{EntityType: kind, MatchType: kmsg.QuotasMatchTypeAny}}
		}))
	}
	for name, x := range map[string]kmsg.UpdateFeaturesRequestFeatureUpdate{
		"the current level":       {Feature: "group.version", MaxVersionLevel: 1, UpgradeType: 1},
		"an unsupported level":    {Feature: "group.version", MaxVersionLevel: 99, UpgradeType: 1},
		"a lower level":           {Feature: "metadata.version", MaxVersionLevel: 1, UpgradeType: 2},
		"the release's own level": {Feature: "metadata.version", MaxVersionLevel: 33, UpgradeType: 1},
	} {
		add(newCase(name, 1, func(q *kmsg.UpdateFeaturesRequest, _ int16) {
			q.ValidateOnly, q.TimeoutMillis = true, 3000
			q.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{x}
		}))
	}
	return out
}

func addTopicEdgeCases(add func(requestCase)) {
	text := kmsg.StringPtr
	create := func(name string, topic func(v int16) kmsg.CreateTopicsRequestTopic) {
		add(newCase(name, 0, func(q *kmsg.CreateTopicsRequest, v int16) {
			q.Topics, q.TimeoutMillis = []kmsg.CreateTopicsRequestTopic{topic(v)}, 5000
		}))
	}
	plain := func(name string, v int16) kmsg.CreateTopicsRequestTopic {
		x := kmsg.NewCreateTopicsRequestTopic()
		x.Topic, x.NumPartitions, x.ReplicationFactor = fmt.Sprint(name, v), 1, 1
		return x
	}
	create("default counts", func(v int16) kmsg.CreateTopicsRequestTopic {
		x := plain("numbers", v)
		x.NumPartitions, x.ReplicationFactor = -1, -1
		return x
	})
	for name, replicas := range map[string][]int32{
		"an assignment": {1}, "an assignment to an unknown broker": {7}, "an assignment to none": {}, "an assignment to one broker twice": {1, 1},
	} {
		create(name, func(v int16) kmsg.CreateTopicsRequestTopic {
			x := plain(strings.ReplaceAll(name, " ", "-"), v)
			x.NumPartitions, x.ReplicationFactor = -1, -1
			x.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}
			return x
		})
	}
	for name, topic := range map[string]string{
		"a dot": ".", "two dots": "..", "a long name": strings.Repeat("t", 250), "a name with a blank": "a b", "a name that is not ASCII": "café",
	} {
		create(name, func(int16) kmsg.CreateTopicsRequestTopic {
			x := plain("", 0)
			x.Topic = topic
			return x
		})
	}
	for _, c := range [][2]string{
		{"cleanup.policy", "compact, delete"}, {"cleanup.policy", ""}, {"cleanup.policy", "none"},
		{"retention.ms", " 5000 "}, {"retention.ms", "-1"}, {"retention.ms", "-2"}, {"retention.ms", "1e3"},
		{"segment.bytes", "200"}, {"max.message.bytes", "5000000000"}, {"compression.type", "gzip"},
		{"compression.type", "brotli"}, {"min.insync.replicas", "3"}, {"min.insync.replicas", "0"},
		{"unclean.leader.election.enable", "TRUE"}, {"unclean.leader.election.enable", "yes"},
		{"message.format.version", "3.0-IV1"}, {"message.timestamp.type", "logappendtime"},
		{"message.timestamp.difference.max.ms", "1000"}, {"min.cleanable.dirty.ratio", "2"},
		{"leader.replication.throttled.replicas", "*"}, {"leader.replication.throttled.replicas", "nonsense"},
		{"remote.storage.enable", "true"}, {"local.retention.ms", "1000"}, {"confluent.placement.constraints", "{}"}, {"Retention.ms", "1"},
	} {
		create(fmt.Sprintf("the setting %s=%s", c[0], c[1]), func(v int16) kmsg.CreateTopicsRequestTopic {
			x := plain("set", v)
			x.Topic += strings.NewReplacer(" ", "s", ",", "c", "{}", "e", "*", "all").Replace("." + c[0] + "." + c[1])
			x.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: c[0], Value: text(c[1])}}
			return x
		})
	}
	add(newCase("no topics", 0, func(q *kmsg.CreateTopicsRequest, _ int16) {}))
	add(newCase("validate only", 1, func(q *kmsg.CreateTopicsRequest, v int16) {
		q.ValidateOnly, q.Topics = true, []kmsg.CreateTopicsRequestTopic{plain("looked", v)}
	}))
	add(newCase("no topics", 1, func(q *kmsg.MetadataRequest, _ int16) { q.Topics = []kmsg.MetadataRequestTopic{} }))
	add(newCase("a topic twice", 1, func(q *kmsg.MetadataRequest, _ int16) {
		x := kmsg.NewMetadataRequestTopic()
		x.Topic = text("made7")
		q.Topics = []kmsg.MetadataRequestTopic{x, x}
	}))
	add(newCase("an unknown id", 12, func(q *kmsg.MetadataRequest, _ int16) {
		x := kmsg.NewMetadataRequestTopic()
		x.TopicID = [16]byte{7}
		q.Topics = []kmsg.MetadataRequestTopic{x}
	}))
	add(newCase("a topic with permissions", 8, func(q *kmsg.MetadataRequest, _ int16) {
		x := kmsg.NewMetadataRequestTopic()
		x.Topic = text("made7")
		q.Topics, q.IncludeTopicAuthorizedOperations = []kmsg.MetadataRequestTopic{x}, true
	}))
	add(newCase("an unknown id", 6, func(q *kmsg.DeleteTopicsRequest, _ int16) {
		x := kmsg.NewDeleteTopicsRequestTopic()
		x.TopicID = [16]byte{7}
		q.Topics = []kmsg.DeleteTopicsRequestTopic{x}
	}))
	for name, count := range map[string]int32{"no partitions": 0, "a negative count": -3} {
		add(newCase(name, 0, func(q *kmsg.CreatePartitionsRequest, _ int16) {
			x := kmsg.NewCreatePartitionsRequestTopic()
			x.Topic, x.Count = "made7", count
			q.Topics = append(q.Topics, x)
		}))
	}
	for name, replicas := range map[string][]int32{"an assignment to an unknown broker": {7}, "an assignment to none": {}} {
		add(newCase(name, 0, func(q *kmsg.CreatePartitionsRequest, _ int16) {
			x := kmsg.NewCreatePartitionsRequestTopic()
			x.Topic, x.Count, x.Assignment = "made7", 3, []kmsg.CreatePartitionsRequestTopicAssignment{{Replicas: replicas}}
			q.Topics, q.ValidateOnly = append(q.Topics, x), true
		}))
	}
	add(newCase("an unknown topic", 0, func(q *kmsg.CreatePartitionsRequest, _ int16) {
		x := kmsg.NewCreatePartitionsRequestTopic()
		x.Topic, x.Count = "nothing", 3
		q.Topics = append(q.Topics, x)
	}))
	for name, offset := range map[string]int64{"to the end": -1, "a negative offset": -5} {
		add(newCase(name, 0, func(q *kmsg.DeleteRecordsRequest, _ int16) {
			q.Topics = []kmsg.DeleteRecordsRequestTopic{
				{Topic: "made7", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: 1, Offset: offset}}},
				{Topic: "nothing", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{}}},
			}
		}))
	}
	add(newCase("all", 0, func(q *kmsg.ElectLeadersRequest, _ int16) { q.TimeoutMillis = 3000 }))
	add(newCase("an unknown topic", 1, func(q *kmsg.DescribeLogDirsRequest, _ int16) {
		q.Topics = []kmsg.DescribeLogDirsRequestTopic{{Topic: "nothing", Partitions: []int32{0}}}
	}))
	add(newCase("a cursor", 0, func(q *kmsg.DescribeTopicPartitionsRequest, _ int16) {
		q.ResponsePartitionLimit, q.Topics = 1, []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "made7"}}
		q.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: "made7", Partition: 1}
	}))
}

func addConfigEdgeCases(add func(requestCase)) {
	text := kmsg.StringPtr
	type change struct {
		kind  kmsg.ConfigResourceType
		of    string
		op    kmsg.IncrementalAlterConfigOp
		name  string
		value *string
	}
	const set, remove, join, part = kmsg.IncrementalAlterConfigOpSet, kmsg.IncrementalAlterConfigOpDelete,
		kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract
	const topics, brokers, groups = kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeGroupConfig
	for name, c := range map[string]change{
		"appending a policy":   {topics, "made7", join, "cleanup.policy", text("compact")},
		"subtracting a policy": {topics, "made7", part, "cleanup.policy", text("compact")},
		"an unknown topic":     {topics, "nothing", set, "retention.ms", text("1")}, "a topic without a name": {topics, "", set, "retention.ms", text("1")},
		"a broker's retention":              {brokers, "", set, "log.retention.ms", text("100000000")},
		"deleting a broker's retention":     {brokers, "", remove, "log.retention.ms", nil},
		"a static broker setting":           {brokers, "1", set, "log.dirs", text("/x")},
		"an unknown broker":                 {brokers, "9", set, "log.cleaner.threads", text("2")},
		"a non-numeric broker ID":           {brokers, "one", set, "log.cleaner.threads", text("2")},
		"a broker's unknown setting":        {brokers, "1", set, "nonsense", text("1")},
		"a group setting":                   {groups, "g", set, "consumer.session.timeout.ms", text("50000")},
		"a group timeout that is too short": {groups, "g", set, "consumer.session.timeout.ms", text("1")},
		"a group's unknown setting":         {groups, "g", set, "nonsense", text("1")},
		"an unknown kind":                   {77, "g", set, "nonsense", text("1")},
		"an unknown operation":              {topics, "made7", 9, "retention.ms", text("1")},
	} {
		add(newCase(name, 0, func(q *kmsg.IncrementalAlterConfigsRequest, _ int16) {
			q.ValidateOnly = true
			q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
				ResourceType: c.kind, ResourceName: c.of, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: c.name, Op: c.op, Value: c.value}},
			}}
		}))
	}
	add(newCase("one setting twice", 0, func(q *kmsg.IncrementalAlterConfigsRequest, _ int16) {
		c := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: "retention.ms", Value: text("1")}
		q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: topics, ResourceName: "made7", Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{c, c},
		}}
	}))
	for name, x := range map[string]kmsg.AlterConfigsRequestResource{
		"all settings of a topic": {
			ResourceType: topics, ResourceName: "made7", Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "max.message.bytes", Value: text("2000000")}},
		},
		"a setting without value": {ResourceType: topics, ResourceName: "made7", Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "max.message.bytes"}}},
		"an unknown topic":        {ResourceType: topics, ResourceName: "nothing"},
		"an unknown setting": {
			ResourceType: topics, ResourceName: "made7", Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "nonsense", Value: text("1")}},
		},
		"an unknown kind": {ResourceType: 77, ResourceName: "x"},
	} {
		add(newCase(name, 0, func(q *kmsg.AlterConfigsRequest, _ int16) { q.Resources = []kmsg.AlterConfigsRequestResource{x} }))
	}
	for name, x := range map[string]kmsg.DescribeConfigsRequestResource{
		"all settings of a topic": {ResourceType: topics, ResourceName: "made7"},
		"an unknown setting":      {ResourceType: topics, ResourceName: "made7", ConfigNames: []string{"nonsense"}},
		"a group":                 {ResourceType: groups, ResourceName: "g"},
		"clients' metrics":        {ResourceType: kmsg.ConfigResourceTypeClientMetrics, ResourceName: "m"},
		"a topic without a name":  {ResourceType: topics},
	} {
		add(newCase(name, 0, func(q *kmsg.DescribeConfigsRequest, _ int16) { q.Resources = []kmsg.DescribeConfigsRequestResource{x} }))
	}
}

func addDataEdgeCases(t *testing.T, add func(requestCase)) {
	produce := func(name string, topic string, records func() []byte) {
		add(newCase(name, 3, func(q *kmsg.ProduceRequest, _ int16) {
			q.Acks, q.TimeoutMillis = -1, 3000
			x, p := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
			x.Topic, p.Records = topic, records()
			x.Partitions = append(x.Partitions, p)
			q.Topics = append(q.Topics, x)
		}))
	}
	one := record.Record{Key: []byte("k"), Value: []byte("v")}
	for _, c := range []record.Compression{record.Gzip, record.Snappy, record.LZ4, record.Zstd} {
		produce(fmt.Sprint("compressed with ", c), "made6", func() []byte { return encodeRecords(t, record.Encoding{Compression: c}, one) })
	}
	produce("a record before 1970", "made7", func() []byte {
		return encodeRecords(t, record.Encoding{}, record.Record{Value: []byte("a"), Timestamp: time.UnixMilli(-5000)})
	})
	produce("LogAppendTime", "made7", func() []byte {
		return encodeRecords(t, record.Encoding{LogAppendTime: true, Timestamp: time.Now()}, one)
	})
	produce("a record for the groups' topic", "__consumer_offsets", func() []byte { return encodeRecords(t, record.Encoding{}, one) })
	produce("a topic with a bad name", "a/b", func() []byte { return encodeRecords(t, record.Encoding{}, one) })
	produce("a truncated batch", "made7", func() []byte { b := encodeRecords(t, record.Encoding{}, one); return b[:len(b)-4] })
	produce("a few bytes", "made7", func() []byte { return []byte("hello") })
	add(newCase("no topics", 3, func(q *kmsg.ProduceRequest, _ int16) { q.Acks, q.TimeoutMillis = -1, 1000 }))

	for name, epoch := range map[string]int32{"a future epoch": 99} {
		add(newCase(name, 4, func(q *kmsg.ListOffsetsRequest, _ int16) {
			q.ReplicaID = -1
			x, p := kmsg.NewListOffsetsRequestTopic(), kmsg.NewListOffsetsRequestTopicPartition()
			x.Topic, p.Timestamp, p.CurrentLeaderEpoch = "made7", -1, epoch
			x.Partitions = append(x.Partitions, p)
			q.Topics = append(q.Topics, x)
		}))
	}
	add(newCase("a partition twice", 1, func(q *kmsg.ListOffsetsRequest, _ int16) {
		q.ReplicaID = -1
		x, p := kmsg.NewListOffsetsRequestTopic(), kmsg.NewListOffsetsRequestTopicPartition()
		x.Topic, p.Timestamp, p.CurrentLeaderEpoch = "made7", -1, -1
		x.Partitions = append(x.Partitions, p, p)
		q.Topics = append(q.Topics, x)
	}))
	fetch := func(name string, from int16, fill func(q *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition)) {
		add(newCase(name, from, func(q *kmsg.FetchRequest, _ int16) {
			q.ReplicaID, q.MaxWaitMillis, q.MaxBytes, q.SessionEpoch = -1, 10, 1<<20, -1
			x, p := kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
			x.Topic, p.PartitionMaxBytes, p.CurrentLeaderEpoch = "made7", 1<<20, -1
			fill(q, &p)
			x.Partitions = append(x.Partitions, p)
			q.Topics = append(q.Topics, x)
		}))
	}
	fetch("a future epoch", 9, func(_ *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) { p.CurrentLeaderEpoch = 99 })
	fetch("a diverging epoch", 12, func(_ *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) { p.LastFetchedEpoch = 99 })
	fetch("no bytes", 4, func(q *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) { q.MaxBytes, p.PartitionMaxBytes = 0, 0 })
	fetch("an unknown session", 7, func(q *kmsg.FetchRequest, _ *kmsg.FetchRequestTopicPartition) { q.SessionID, q.SessionEpoch = 12345, 3 })
	fetch("read_committed", 4, func(q *kmsg.FetchRequest, _ *kmsg.FetchRequestTopicPartition) { q.IsolationLevel = 1 })
}

func addGroupEdgeCases(add func(requestCase)) {
	text := kmsg.StringPtr
	commit := func(name string, from int16, fill func(q *kmsg.OffsetCommitRequest, p *kmsg.OffsetCommitRequestTopicPartition)) {
		add(newCase(name, from, func(q *kmsg.OffsetCommitRequest, _ int16) {
			q.Group, q.Generation = "g", -1
			x, p := kmsg.NewOffsetCommitRequestTopic(), kmsg.NewOffsetCommitRequestTopicPartition()
			x.Topic, p.Offset = "made7", 1
			fill(q, &p)
			x.Partitions = append(x.Partitions, p)
			q.Topics = append(q.Topics, x)
		}))
	}
	commit("a negative offset", 2, func(_ *kmsg.OffsetCommitRequest, p *kmsg.OffsetCommitRequestTopicPartition) { p.Offset = -1 })
	commit("an offset beyond the end", 2, func(_ *kmsg.OffsetCommitRequest, p *kmsg.OffsetCommitRequestTopicPartition) { p.Offset = 1 << 40 })
	commit("long metadata", 2, func(_ *kmsg.OffsetCommitRequest, p *kmsg.OffsetCommitRequestTopicPartition) {
		p.Metadata = text(strings.Repeat("n", 5000))
	})
	commit("metadata", 2, func(_ *kmsg.OffsetCommitRequest, p *kmsg.OffsetCommitRequestTopicPartition) { p.Metadata = text("n") })
	commit("an unknown instance", 7, func(q *kmsg.OffsetCommitRequest, _ *kmsg.OffsetCommitRequestTopicPartition) { q.InstanceID = text("i") })
	add(newCase("no topics", 2, func(q *kmsg.OffsetCommitRequest, _ int16) { q.Group, q.Generation = "g", -1 }))
	for name, group := range map[string]string{"all of a group": "g", "all of a group without a name": "", "all of an unknown group": "nobody"} {
		add(newCase(name, 2, func(q *kmsg.OffsetFetchRequest, _ int16) {
			q.Group = group
			g := kmsg.NewOffsetFetchRequestGroup()
			g.Group, g.MemberEpoch = group, -1
			q.Groups = append(q.Groups, g)
		}))
	}
	add(newCase("a group without a name", 0, func(q *kmsg.DescribeGroupsRequest, _ int16) { q.Groups = []string{""} }))
	add(newCase("a group twice, with permissions", 3, func(q *kmsg.DescribeGroupsRequest, _ int16) {
		q.Groups, q.IncludeAuthorizedOperations = []string{"g", "g"}, true
	}))
	for _, kind := range []int8{0, 1} {
		add(newCase(fmt.Sprint("no name, of kind ", kind), 1, func(q *kmsg.FindCoordinatorRequest, _ int16) {
			q.CoordinatorKeys, q.CoordinatorType = []string{""}, kind
		}))
	}
	add(newCase("groups in a state", 4, func(q *kmsg.ListGroupsRequest, _ int16) { q.StatesFilter = []string{"stable"} }))
	add(newCase("groups in an unknown state", 4, func(q *kmsg.ListGroupsRequest, _ int16) { q.StatesFilter = []string{"Nonsense"} }))
	add(newCase("groups of an unknown type", 5, func(q *kmsg.ListGroupsRequest, _ int16) { q.TypesFilter = []string{"Nonsense"} }))
	join := func(name string, from int16, fill func(q *kmsg.JoinGroupRequest)) {
		add(newCase(name, from, func(q *kmsg.JoinGroupRequest, v int16) {
			q.Group, q.SessionTimeoutMillis, q.RebalanceTimeoutMillis, q.ProtocolType = fmt.Sprint("joined", v), 10_000, 5000, "consumer"
			q.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: []byte("x")}}
			fill(q)
		}))
	}
	join("a group without a name", 0, func(q *kmsg.JoinGroupRequest) { q.Group = "" })
	join("no protocols", 0, func(q *kmsg.JoinGroupRequest) { q.Protocols = nil })
	join("no type of protocols", 0, func(q *kmsg.JoinGroupRequest) { q.ProtocolType = "" })
	join("a session that is too long", 0, func(q *kmsg.JoinGroupRequest) { q.SessionTimeoutMillis = 1 << 30 })
	join("a first member", 4, func(*kmsg.JoinGroupRequest) {})
	join("an instance's unknown member", 5, func(q *kmsg.JoinGroupRequest) { q.InstanceID, q.MemberID = text("i"), "m" })
	add(newCase("a group without a name", 0, func(q *kmsg.DeleteGroupsRequest, _ int16) { q.Groups = []string{""} }))
	beat := func(name string, from int16, fill func(q *kmsg.ConsumerGroupHeartbeatRequest)) {
		add(newCase(name, from, func(q *kmsg.ConsumerGroupHeartbeatRequest, v int16) {
			q.Group, q.MemberID, q.RebalanceTimeoutMillis = fmt.Sprint("beating", v), "m", 5000
			q.SubscribedTopicNames, q.Topics = []string{"made7"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
			fill(q)
		}))
	}
	beat("a group without a name", 0, func(q *kmsg.ConsumerGroupHeartbeatRequest) { q.Group = "" })
	beat("an unknown assignor", 0, func(q *kmsg.ConsumerGroupHeartbeatRequest) { q.ServerAssignor = text("nonsense") })
	beat("no rebalance timeout", 0, func(q *kmsg.ConsumerGroupHeartbeatRequest) { q.RebalanceTimeoutMillis = -1 })
	beat("an empty instance", 0, func(q *kmsg.ConsumerGroupHeartbeatRequest) { q.InstanceID = text("") })
	beat("an invalid pattern", 1, func(q *kmsg.ConsumerGroupHeartbeatRequest) { q.SubscribedTopicRegex = text("(") })
	beat("no member", 1, func(q *kmsg.ConsumerGroupHeartbeatRequest) { q.MemberID = "" })
	beat("leaving an unknown group", 0, func(q *kmsg.ConsumerGroupHeartbeatRequest) { q.MemberEpoch = -1 })
}
