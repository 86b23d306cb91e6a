package kafka_test

import "github.com/twmb/franz-go/pkg/kmsg"

// addTo appends an element with its default values to a request's list, and returns it.
func addTo[T any, P interface {
	*T
	Default()
}](list *[]T) P {
	*list = append(*list, *new(T))
	added := P(&(*list)[len(*list)-1])
	added.Default()
	return added
}

// leaderCases returns the requests that need the leader of topic t.
func leaderCases(c *comparedCluster) []requestCase {
	produce := func(name string, acks int16) requestCase {
		return newCase(name, 0, func(q *kmsg.ProduceRequest, _ int16) {
			q.Acks = acks
			t := addTo(&q.Topics)
			t.Topic = "t"
			addTo(&t.Partitions).Records = encodeBatch(c.t, 5000, 0, 0, "a")
		})
	}
	fetch := func(name string, from int16, epoch int32) requestCase {
		return newCase(name, from, func(q *kmsg.FetchRequest, _ int16) {
			t := addTo(&q.Topics)
			t.Topic = "t"
			t.TopicID = c.topicID
			p := addTo(&t.Partitions)
			p.PartitionMaxBytes = 1 << 20
			p.CurrentLeaderEpoch = epoch
		})
	}
	list := func(name string, from int16, timestamp int64) requestCase {
		return newCase(name, from, func(q *kmsg.ListOffsetsRequest, _ int16) {
			t := addTo(&q.Topics)
			t.Topic = "t"
			addTo(&t.Partitions).Timestamp = timestamp
		})
	}

	return []requestCase{
		produce("acks=all", -1),
		produce("acks=1", 1),
		fetch("no epoch", 0, -1),
		fetch("a newer epoch", 9, 7),
		list("latest", 0, -1),
		list("earliest", 0, -2),
		list("the largest timestamp", 7, -3),
		list("a time", 0, 1000),
		newCase("an epoch", 0, func(q *kmsg.OffsetForLeaderEpochRequest, _ int16) {
			q.ReplicaID = -1
			t := addTo(&q.Topics)
			t.Topic = "t"
			addTo(&t.Partitions)
		}),
		newCase("all records", 0, func(q *kmsg.DeleteRecordsRequest, _ int16) {
			t := addTo(&q.Topics)
			t.Topic = "t"
			addTo(&t.Partitions).Offset = -1
		}),
		newCase("a partition", 0, func(q *kmsg.DescribeProducersRequest, _ int16) {
			q.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: "t", Partitions: []int32{0}}}
		}),
		newCase("an abort", 0, func(q *kmsg.WriteTxnMarkersRequest, _ int16) {
			m := addTo(&q.Markers)
			m.ProducerID = 5000
			m.Topics = []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "t", Partitions: []int32{0}}}
		}),
		newCase("a new session", 0, func(q *kmsg.ShareFetchRequest, _ int16) {
			q.GroupID = new("s")
			q.MemberID = new(c.newMemberID())
			q.MaxRecords = 10
			q.BatchSize = 10
			t := addTo(&q.Topics)
			t.TopicID = c.topicID
			addTo(&t.Partitions)
		}),
		newCase("a record", 0, func(q *kmsg.ShareAcknowledgeRequest, _ int16) {
			q.GroupID = new("s")
			q.MemberID = new(c.newMemberID())
			q.ShareSessionEpoch = 1
			t := addTo(&q.Topics)
			t.TopicID = c.topicID
			p := addTo(&t.Partitions)
			addTo(&p.AcknowledgementBatches).AcknowledgeTypes = []int8{1}
		}),
	}
}

// groupCases returns the requests that need the coordinator of group g.
func groupCases(c *comparedCluster) []requestCase {
	member := c.newMemberID()
	groups := []string{"g"}
	join := func(name, member string) requestCase {
		return newCase(name, 0, func(q *kmsg.JoinGroupRequest, _ int16) {
			q.Group = "g"
			q.MemberID = member
			q.SessionTimeoutMillis = 10_000
			q.ProtocolType = "consumer"
			addTo(&q.Protocols).Name = "range"
		})
	}
	fetch := func(name string, from int16, member *string) requestCase {
		return newCase(name, from, func(q *kmsg.OffsetFetchRequest, _ int16) {
			q.Group = "g"
			q.RequireStable = member != nil
			q.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0}}}
			g := addTo(&q.Groups)
			g.Group = "g"
			g.MemberID = member
			g.Topics = []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{0}}}
		})
	}

	return []requestCase{
		join("a new member", ""),
		join("a member", member),
		newCase("a member", 0, func(q *kmsg.SyncGroupRequest, _ int16) {
			q.Group = "g"
			q.MemberID = member
			q.ProtocolType = new("consumer")
			q.Protocol = new("range")
		}),
		newCase("a member", 0, func(q *kmsg.HeartbeatRequest, _ int16) {
			q.Group = "g"
			q.MemberID = member
		}),
		newCase("a member", 0, func(q *kmsg.LeaveGroupRequest, _ int16) {
			q.Group = "g"
			q.MemberID = member
			addTo(&q.Members).MemberID = member
		}),
		newCase("a new member", 0, func(q *kmsg.ConsumerGroupHeartbeatRequest, _ int16) {
			q.Group = "g"
			q.MemberID = member
			q.RebalanceTimeoutMillis = 10_000
			q.SubscribedTopicNames = []string{"t"}
			q.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		}),
		newCase("a new member", 0, func(q *kmsg.ShareGroupHeartbeatRequest, _ int16) {
			q.GroupID = "g"
			q.MemberID = member
			q.SubscribedTopicNames = []string{"t"}
		}),

		fetch("a partition", 0, nil),
		fetch("a member's stable offset", 7, &member),
		newCase("all partitions", 2, func(q *kmsg.OffsetFetchRequest, _ int16) {
			q.Group = "g"
			addTo(&q.Groups).Group = "g"
		}),
		newCase("a partition", 0, func(q *kmsg.OffsetCommitRequest, _ int16) {
			q.Group = "g"
			t := addTo(&q.Topics)
			t.Topic = "t"
			addTo(&t.Partitions)
		}),
		newCase("a partition", 0, func(q *kmsg.TxnOffsetCommitRequest, _ int16) {
			q.Group = "g"
			q.TransactionalID = "x"
			q.ProducerID = c.producerID
			q.ProducerEpoch = c.epoch
			t := addTo(&q.Topics)
			t.Topic = "t"
			addTo(&t.Partitions)
		}),
		newCase("a partition", 0, func(q *kmsg.OffsetDeleteRequest, _ int16) {
			q.Group = "g"
			t := addTo(&q.Topics)
			t.Topic = "t"
			addTo(&t.Partitions)
		}),

		newCase("a group", 0, func(q *kmsg.DescribeGroupsRequest, _ int16) { q.Groups = groups }),
		newCase("a group", 0, func(q *kmsg.ConsumerGroupDescribeRequest, _ int16) { q.Groups = groups }),
		newCase("a group", 0, func(q *kmsg.ShareGroupDescribeRequest, _ int16) { q.GroupIDs = groups }),
		newCase("a group", 0, func(q *kmsg.DeleteGroupsRequest, _ int16) { q.Groups = groups }),

		newCase("all partitions", 0, func(q *kmsg.DescribeShareGroupOffsetsRequest, _ int16) {
			addTo(&q.Groups).GroupID = "g"
		}),
		newCase("a partition", 0, func(q *kmsg.DescribeShareGroupOffsetsRequest, _ int16) {
			g := addTo(&q.Groups)
			g.GroupID = "g"
			t := addTo(&g.Topics)
			t.Topic = "t"
			t.Partitions = []int32{0}
		}),
		newCase("a partition", 0, func(q *kmsg.AlterShareGroupOffsetsRequest, _ int16) {
			q.GroupID = "g"
			t := addTo(&q.Topics)
			t.Topic = "t"
			addTo(&t.Partitions)
		}),
		newCase("a topic", 0, func(q *kmsg.DeleteShareGroupOffsetsRequest, _ int16) {
			q.GroupID = "g"
			addTo(&q.Topics).Topic = "t"
		}),
	}
}

// txnCases returns the requests that need the coordinator of transactional ID x.
func txnCases(c *comparedCluster) []requestCase {
	end := func(name string, commit bool) requestCase {
		return newCase(name, 0, func(q *kmsg.EndTxnRequest, _ int16) {
			q.TransactionalID = "x"
			q.ProducerID = c.producerID
			q.ProducerEpoch = c.epoch
			q.Commit = commit
		})
	}

	return []requestCase{
		newCase("a producer", 0, func(q *kmsg.InitProducerIDRequest, _ int16) {
			q.TransactionalID = new("x")
			q.TransactionTimeoutMillis = 10_000
		}),
		newCase("a partition", 0, func(q *kmsg.AddPartitionsToTxnRequest, _ int16) {
			q.TransactionalID = "x"
			q.ProducerID = c.producerID
			q.ProducerEpoch = c.epoch
			q.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}}
		}),
		newCase("a group", 0, func(q *kmsg.AddOffsetsToTxnRequest, _ int16) {
			q.TransactionalID = "x"
			q.ProducerID = c.producerID
			q.ProducerEpoch = c.epoch
			q.Group = "g"
		}),
		end("a commit", true),
		end("an abort", false),
		newCase("a producer", 0, func(q *kmsg.DescribeTransactionsRequest, _ int16) {
			q.TransactionalIDs = []string{"x"}
		}),
	}
}
