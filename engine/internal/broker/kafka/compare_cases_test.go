package kafka_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/record"
)

// requestCase is a request that is sent to both Apache Kafka and Logbook, once in each API version from its minimum
// version up.
type requestCase struct {
	name string
	from int16
	make func(version int16) kmsg.Request
}

// newCase builds a requestCase from a function that fills in the request.
func newCase[Q any, P interface {
	*Q
	kmsg.Request
	Default()
}](name string, from int16, fill func(q P, version int16)) requestCase {
	return requestCase{name, from, func(v int16) kmsg.Request {
		q := P(new(Q))
		q.Default()
		q.SetVersion(v)
		fill(q, v)
		return q
	}}
}

// requestCases returns the cases in execution order. Later ones depend on state that earlier ones create.
func requestCases(t *testing.T) []requestCase {
	first := kmsg.StringPtr
	topicOf := func(name string, partitions int32, replication int16) kmsg.CreateTopicsRequestTopic {
		x := kmsg.NewCreateTopicsRequestTopic()
		x.Topic, x.NumPartitions, x.ReplicationFactor = name, partitions, replication
		return x
	}
	with := func(x kmsg.CreateTopicsRequestTopic, name string, value *string) kmsg.CreateTopicsRequestTopic {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = name, value
		x.Configs = append(x.Configs, c)
		return x
	}
	var out []requestCase
	add := func(q requestCase) { out = append(out, q) }

	create := func(name string, make func(v int16) []kmsg.CreateTopicsRequestTopic) {
		add(newCase(name, 0, func(q *kmsg.CreateTopicsRequest, v int16) { q.Topics, q.TimeoutMillis = make(v), 5000 }))
	}
	create("a new topic", func(v int16) []kmsg.CreateTopicsRequestTopic {
		return []kmsg.CreateTopicsRequestTopic{topicOf(fmt.Sprint("made", v), 2, 1)}
	})
	create("the same again", func(v int16) []kmsg.CreateTopicsRequestTopic {
		return []kmsg.CreateTopicsRequestTopic{topicOf(fmt.Sprint("made", v), 2, 1)}
	})
	for name, x := range map[string]kmsg.CreateTopicsRequestTopic{
		"a bad name":         topicOf("a/b", 1, 1),
		"no name":            topicOf("", 1, 1),
		"no partitions":      topicOf("x0", 0, 1),
		"seven replicas":     topicOf("x1", 1, 7),
		"no replicas":        topicOf("x2", 1, 0),
		"an unknown setting": with(topicOf("x3", 1, 1), "nonsense", first("1")), "an invalid setting": with(topicOf("x4", 1, 1), "retention.ms", first("soon")),
		"a setting without a value": with(topicOf("x5", 1, 1), "retention.ms", nil), "an internal topic": topicOf("__consumer_offsets", 1, 1),
	} {
		create(name, func(int16) []kmsg.CreateTopicsRequestTopic { return []kmsg.CreateTopicsRequestTopic{x} })
	}
	create("a compacted topic", func(int16) []kmsg.CreateTopicsRequestTopic {
		return []kmsg.CreateTopicsRequestTopic{with(topicOf("compacted", 1, 1), "cleanup.policy", first("compact"))}
	})
	create("a name with dots", func(int16) []kmsg.CreateTopicsRequestTopic {
		return []kmsg.CreateTopicsRequestTopic{topicOf("a.b", 1, 1)}
	})
	create("the same name with underscores", func(int16) []kmsg.CreateTopicsRequestTopic {
		return []kmsg.CreateTopicsRequestTopic{topicOf("a_b", 1, 1)}
	})
	create("one topic twice", func(int16) []kmsg.CreateTopicsRequestTopic {
		return []kmsg.CreateTopicsRequestTopic{topicOf("x6", 1, 1), topicOf("x6", 1, 1)}
	})

	// The cases above have created the topic "made7" with two partitions.
	for name, topic := range map[string]string{"a topic": "made7", "an unknown topic": "nothing", "a topic with a bad name": "a/b"} {
		add(newCase(name, 0, func(q *kmsg.MetadataRequest, _ int16) {
			x := kmsg.NewMetadataRequestTopic()
			x.Topic = &topic
			q.Topics = append(q.Topics, x)
		}))
		add(newCase(name, 0, func(q *kmsg.DescribeTopicPartitionsRequest, _ int16) {
			x := kmsg.NewDescribeTopicPartitionsRequestTopic()
			x.Topic = topic
			q.Topics = append(q.Topics, x)
			q.ResponsePartitionLimit = 100
		}))
		add(newCase(name, 0, func(q *kmsg.DescribeConfigsRequest, _ int16) {
			x := kmsg.NewDescribeConfigsRequestResource()
			x.ResourceType, x.ResourceName, x.ConfigNames = kmsg.ConfigResourceTypeTopic, topic, []string{"cleanup.policy", "flush.ms", "compression.type"}
			q.Resources = append(q.Resources, x)
			q.IncludeSynonyms = true
		}))
	}
	for name, resource := range map[string]kmsg.DescribeConfigsRequestResource{
		"another broker":  {ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "9"},
		"no broker":       {ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "nine"},
		"all brokers":     {ResourceType: kmsg.ConfigResourceTypeBroker},
		"this broker":     {ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1", ConfigNames: []string{"num.io.threads", "log.cleaner.threads"}},
		"an unknown kind": {ResourceType: 77, ResourceName: "x"},
	} {
		add(newCase(name, 0, func(q *kmsg.DescribeConfigsRequest, _ int16) { q.Resources = append(q.Resources, resource) }))
	}

	produce := func(name, topic string, partition int32, acks int16, records func() []byte) {
		add(newCase(name, 3, func(q *kmsg.ProduceRequest, _ int16) {
			q.Acks, q.TimeoutMillis = acks, 3000
			x, p := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
			x.Topic, p.Partition, p.Records = topic, partition, records()
			x.Partitions = append(x.Partitions, p)
			q.Topics = append(q.Topics, x)
		}))
	}
	producer := int64(5000)
	good := func() []byte { producer++; return encodeBatch(t, producer, 0, 0, "a", "b") }
	produce("records", "made7", 0, -1, good)
	produce("acks=1", "made7", 0, 1, good)
	produce("invalid acks", "made7", 0, 2, good)
	produce("an unknown topic", "nothing", 0, -1, good)
	produce("an unknown partition", "made7", 9, -1, good)
	produce("no records", "made7", 0, -1, func() []byte { return nil })
	produce("a flipped bit", "made7", 0, -1, func() []byte { b := good(); b[len(b)-3] ^= 1; return b })
	produce("two batches", "made7", 0, -1, func() []byte { return append(good(), good()...) })
	produce("a producer without a sequence", "made7", 0, -1, func() []byte { producer++; return encodeBatch(t, producer, 0, -1, "a") })
	produce("a transaction that was not begun", "made7", 0, -1, func() []byte {
		producer++
		return encodeRecords(t, record.Encoding{Transactional: true, Producer: &record.Producer{ID: producer}}, record.Record{Value: []byte("a")})
	})
	produce("a keyless record in a compacted topic", "compacted", 0, -1, good)
	produce("a record of the far future", "made7", 0, -1, func() []byte {
		return encodeRecords(t, record.Encoding{}, record.Record{Value: []byte("a"), Timestamp: time.Now()}, record.Record{
			Value: []byte("a"), Timestamp: time.Now().Add(99 * time.Hour),
		})
	})
	// This has a topic of its own, since the brokers store different numbers of its batches.
	produce("before the gap", "made5", 0, -1, good)
	produce("a sequence with a gap", "made5", 0, -1, func() []byte { producer++; return encodeBatch(t, producer, 0, 7, "a") })

	for name, at := range map[string]int64{
		"latest":               -1,
		"earliest":             -2,
		"newest":               -3,
		"earliest local":       -4,
		"tiered":               -5,
		"to be tiered":         -6,
		"an invalid timestamp": -9,
		"a time":               5,
		"the future":           1 << 50,
	} {
		from := map[int64]int16{-3: 7, -4: 8, -5: 9, -6: 11}[at]
		add(newCase(name, from, func(q *kmsg.ListOffsetsRequest, _ int16) {
			q.ReplicaID = -1
			x := kmsg.NewListOffsetsRequestTopic()
			x.Topic = "made7"
			for _, id := range []int32{0, 1, 9} {
				p := kmsg.NewListOffsetsRequestTopicPartition()
				p.Partition, p.Timestamp, p.CurrentLeaderEpoch = id, at, -1
				x.Partitions = append(x.Partitions, p)
			}
			q.Topics = append(q.Topics, x)
		}))
	}
	for name, offset := range map[string]int64{"from the beginning": 0, "beyond the end": 1 << 40, "below the beginning": -5} {
		add(newCase(name, 4, func(q *kmsg.FetchRequest, _ int16) {
			q.ReplicaID, q.MaxWaitMillis, q.MaxBytes, q.SessionEpoch = -1, 10, 1<<20, -1
			x := kmsg.NewFetchRequestTopic()
			x.Topic = "made7"
			for _, id := range []int32{1, 9} {
				p := kmsg.NewFetchRequestTopicPartition()
				p.Partition, p.FetchOffset, p.PartitionMaxBytes, p.CurrentLeaderEpoch = id, offset, 1<<20, -1
				x.Partitions = append(x.Partitions, p)
			}
			q.Topics = append(q.Topics, x)
		}))
	}

	for kind := range int8(4) {
		add(newCase(fmt.Sprint("of kind ", kind), 1, func(q *kmsg.FindCoordinatorRequest, _ int16) {
			q.CoordinatorKey, q.CoordinatorKeys, q.CoordinatorType = "g", []string{"g"}, kind
		}))
	}
	for name, member := range map[string]string{"an unknown member": "m", "no member": ""} {
		add(newCase(name, 0, func(q *kmsg.HeartbeatRequest, _ int16) { q.Group, q.MemberID, q.Generation = "g", member, 3 }))
		add(newCase(name, 0, func(q *kmsg.SyncGroupRequest, _ int16) { q.Group, q.MemberID, q.Generation = "g", member, 3 }))
		add(newCase(name, 0, func(q *kmsg.LeaveGroupRequest, _ int16) {
			q.Group, q.MemberID = "g", member
			x := kmsg.NewLeaveGroupRequestMember()
			x.MemberID = member
			q.Members = append(q.Members, x)
		}))
	}
	for name, session := range map[string]int32{"a session that is too short": 1, "an unknown member": 10_000} {
		add(newCase(name, 0, func(q *kmsg.JoinGroupRequest, _ int16) {
			q.Group, q.MemberID, q.SessionTimeoutMillis, q.RebalanceTimeoutMillis, q.ProtocolType = "g", "m", session, 5000, "consumer"
			q.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: []byte("x")}}
		}))
	}
	commit := func(name, group, topic string, partition, generation int32, member string) {
		add(newCase(name, 2, func(q *kmsg.OffsetCommitRequest, _ int16) {
			q.Group, q.Generation, q.MemberID = group, generation, member
			x, p := kmsg.NewOffsetCommitRequestTopic(), kmsg.NewOffsetCommitRequestTopicPartition()
			x.Topic, p.Partition, p.Offset = topic, partition, 1
			x.Partitions = append(x.Partitions, p)
			q.Topics = append(q.Topics, x)
		}))
	}
	commit("an offset", "g", "made7", 0, -1, "")
	commit("an offset of an unknown partition", "g", "made7", 9, -1, "")
	commit("an offset of a group with a long name", strings.Repeat("g", 300), "made7", 0, -1, "")
	commit("an offset of a group without a name", "", "made7", 0, -1, "")
	commit("an offset of an unknown member", "g", "made7", 0, 4, "m")
	deleted := [16]byte{1, 2, 3}
	add(newCase("an unknown topic ID", 10, func(q *kmsg.OffsetCommitRequest, _ int16) {
		q.Group = "g"
		q.Topics = []kmsg.OffsetCommitRequestTopic{{TopicID: deleted, Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)}}
	}))
	add(newCase("an unknown topic ID", 6, func(q *kmsg.TxnOffsetCommitRequest, _ int16) {
		q.TransactionalID, q.Group = "ready", "g"
		q.Topics = []kmsg.TxnOffsetCommitRequestTopic{{TopicID: deleted, Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)}}
	}))
	add(newCase("an unknown topic ID", 10, func(q *kmsg.OffsetFetchRequest, _ int16) {
		topics := []kmsg.OffsetFetchRequestGroupTopic{{TopicID: deleted, Partitions: []int32{0}}}
		q.Groups = []kmsg.OffsetFetchRequestGroup{{Group: "g", MemberEpoch: -1, Topics: topics}}
	}))
	for name, group := range map[string]string{"a group": "g", "an unknown group": "nobody"} {
		add(newCase(name, 1, func(q *kmsg.OffsetFetchRequest, v int16) {
			q.Group = group
			x := kmsg.NewOffsetFetchRequestTopic()
			x.Topic, x.Partitions = "made7", []int32{0, 9}
			q.Topics = append(q.Topics, x)
			g := kmsg.NewOffsetFetchRequestGroup()
			g.Group, g.MemberEpoch = group, -1
			y := kmsg.NewOffsetFetchRequestGroupTopic()
			y.Topic, y.Partitions = "made7", []int32{0, 9}
			g.Topics = append(g.Topics, y)
			q.Groups = append(q.Groups, g)
		}))
		add(newCase(name, 0, func(q *kmsg.DescribeGroupsRequest, _ int16) { q.Groups = []string{group} }))
		add(newCase(name, 0, func(q *kmsg.ConsumerGroupDescribeRequest, _ int16) { q.Groups = []string{group} }))
	}
	add(newCase("an unknown group", 0, func(q *kmsg.DeleteGroupsRequest, _ int16) { q.Groups = []string{"nobody"} }))
	add(newCase("all", 0, func(*kmsg.ListGroupsRequest, int16) {}))

	id := func(name string) *string { return &name }
	for name, transactional := range map[string]*string{"idempotent": nil, "in transactions": id("tx"), "without a name": id("")} {
		add(newCase(name, 0, func(q *kmsg.InitProducerIDRequest, _ int16) {
			q.TransactionalID, q.TransactionTimeoutMillis = transactional, 10_000
		}))
	}
	add(newCase("with an id of its own", 3, func(q *kmsg.InitProducerIDRequest, _ int16) { q.ProducerID, q.ProducerEpoch = 77, 3 }))
	add(newCase("a timeout that is too long", 0, func(q *kmsg.InitProducerIDRequest, _ int16) {
		q.TransactionalID, q.TransactionTimeoutMillis = id("tx2"), 1<<30
	}))
	add(newCase("an unknown producer", 0, func(q *kmsg.EndTxnRequest, _ int16) { q.TransactionalID, q.ProducerID, q.Commit = "unknown", 77, true }))
	add(newCase("an unknown transaction", 0, func(q *kmsg.DescribeTransactionsRequest, _ int16) { q.TransactionalIDs = []string{"unknown"} }))

	for _, kind := range []int8{0, 1} {
		add(newCase(fmt.Sprint("of kind ", kind), 0, func(q *kmsg.ElectLeadersRequest, _ int16) {
			q.ElectionType, q.TimeoutMillis = kind, 3000
			q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "made7", Partitions: []int32{0}}, {Topic: "nothing", Partitions: []int32{0}}}
		}))
	}
	for kind := range int8(4) {
		add(newCase(fmt.Sprint("endpoints of kind ", kind), 1, func(q *kmsg.DescribeClusterRequest, _ int16) { q.EndpointType = kind }))
	}
	change := func(name string, op kmsg.IncrementalAlterConfigOp, setting string, value *string) {
		add(newCase(name, 0, func(q *kmsg.IncrementalAlterConfigsRequest, _ int16) {
			q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "made7",
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: setting, Op: op, Value: value}},
			}}
		}))
	}
	// The retention must keep the records of encodeBatch, which are from 2001.
	change("a setting", kmsg.IncrementalAlterConfigOpSet, "retention.ms", id("5000000000000"))
	change("no value", kmsg.IncrementalAlterConfigOpSet, "retention.ms", nil)
	change("an unknown setting", kmsg.IncrementalAlterConfigOpSet, "nonsense", id("1"))
	change("an unknown setting is deleted", kmsg.IncrementalAlterConfigOpDelete, "nonsense", nil)
	change("appending to a scalar setting", kmsg.IncrementalAlterConfigOpAppend, "retention.ms", id("1"))
	for name, count := range map[string]int32{"fewer partitions": 1, "as many partitions": 2} {
		add(newCase(name, 0, func(q *kmsg.CreatePartitionsRequest, _ int16) {
			x := kmsg.NewCreatePartitionsRequestTopic()
			x.Topic, x.Count = "made7", count
			q.Topics = append(q.Topics, x)
		}))
	}
	add(newCase("an offset beyond the end", 0, func(q *kmsg.DeleteRecordsRequest, _ int16) {
		q.Topics = []kmsg.DeleteRecordsRequestTopic{{
			Topic: "made7", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: 1, Offset: 99}, {Partition: 9}},
		}}
	}))
	add(newCase("an unknown topic", 1, func(q *kmsg.DeleteTopicsRequest, _ int16) {
		q.TopicNames = []string{"nothing"}
		x := kmsg.NewDeleteTopicsRequestTopic()
		x.Topic = id("nothing")
		q.Topics = append(q.Topics, x)
	}))
	add(newCase("no reassignments", 0, func(q *kmsg.ListPartitionReassignmentsRequest, _ int16) {}))
	add(newCase("an unknown user", 0, func(q *kmsg.DescribeUserSCRAMCredentialsRequest, _ int16) {
		q.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: "nobody"}}
	}))
	for name, partition := range map[string]int32{"a partition": 0, "an unknown partition": 9} {
		for _, epoch := range []int32{0, 99} {
			add(newCase(fmt.Sprint(name, ", epoch ", epoch), 2, func(q *kmsg.OffsetForLeaderEpochRequest, _ int16) {
				q.ReplicaID = -2
				q.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{
					Topic: "made7", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{Partition: partition, CurrentLeaderEpoch: -1, LeaderEpoch: epoch}},
				}}
			}))
		}
		add(newCase(name, 0, func(q *kmsg.OffsetDeleteRequest, _ int16) {
			q.Group, q.Topics = "g", []kmsg.OffsetDeleteRequestTopic{{Topic: "made7", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: partition}}}}
		}))
		add(newCase(name, 0, func(q *kmsg.AddPartitionsToTxnRequest, _ int16) {
			q.TransactionalID, q.ProducerID, q.Topics = "unknown", 77, []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "made7", Partitions: []int32{partition}}}
		}))
		add(newCase(name, 0, func(q *kmsg.AlterPartitionAssignmentsRequest, _ int16) {
			q.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
				Topic: "made7", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: partition, Replicas: []int32{7}}},
			}}
		}))
		add(newCase(name+" that does not move", 0, func(q *kmsg.AlterPartitionAssignmentsRequest, _ int16) {
			q.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
				Topic: "made7", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: partition}},
			}}
		}))
	}
	add(newCase("an unknown group", 0, func(q *kmsg.OffsetDeleteRequest, _ int16) { q.Group = "nobody" }))
	add(newCase("rules, without an authorizer", 0, func(q *kmsg.DescribeACLsRequest, _ int16) {
		q.ResourceType, q.ResourcePatternType, q.Operation, q.PermissionType = kmsg.ACLResourceTypeAny,
			kmsg.ACLResourcePatternTypeAny, kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	}))
	add(newCase("none", 0, func(*kmsg.DescribeClientQuotasRequest, int16) {}))
	add(newCase("an unknown limit", 0, func(q *kmsg.AlterClientQuotasRequest, _ int16) {
		q.Entries = []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: id("u")}}, Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: "nonsense", Value: 1}},
		}}
	}))
	add(newCase("an unknown feature", 0, func(q *kmsg.UpdateFeaturesRequest, _ int16) {
		q.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "nonsense", MaxVersionLevel: 1, UpgradeType: 1}}
	}))
	add(newCase("an unknown member", 0, func(q *kmsg.ConsumerGroupHeartbeatRequest, _ int16) {
		q.Group, q.MemberID, q.MemberEpoch = "g", "m", 5
	}))
	add(newCase("joining without topics", 0, func(q *kmsg.ConsumerGroupHeartbeatRequest, _ int16) {
		q.Group, q.MemberID, q.RebalanceTimeoutMillis = "new", "m", 1000
	}))
	add(newCase("an unknown broker", 0, func(q *kmsg.UnregisterBrokerRequest, _ int16) { q.BrokerID = 99 }))
	return append(out, edgeCases(t)...)
}
