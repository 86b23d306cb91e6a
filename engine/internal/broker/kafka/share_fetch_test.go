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

	"logbook/engine/internal/broker/kafka"
	"logbook/engine/service"
)

// setGroup sets group configs, given as alternating names and values.
func setGroup(t *testing.T, c *kgo.Client, name string, settings ...string) error {
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	res := kmsg.NewIncrementalAlterConfigsRequestResource()
	res.ResourceType, res.ResourceName = kmsg.ConfigResourceTypeGroupConfig, name
	for s := range slices.Chunk(settings, 2) {
		x := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		x.Name, x.Value = s[0], &s[1]
		res.Configs = append(res.Configs, x)
	}
	q.Resources = append(q.Resources, res)
	r, err := q.RequestWith(testContext(t), c)
	require.NoError(t, err)
	return kerr.ErrorForCode(r.Resources[0].ErrorCode)
}

// consumeShared reads n records as a share group member and acknowledges each with the given outcome.
func consumeShared(t *testing.T, c *kgo.Client, n int, outcome func(*kgo.Record) kgo.AckStatus) (got []string) {
	t.Helper()
	for len(got) < n {
		f := c.PollRecords(testContext(t), n-len(got))
		require.NoError(t, f.Err())
		f.EachRecord(func(r *kgo.Record) {
			got = append(got, fmt.Sprintf("%s#%d", r.Value, r.DeliveryCount()))
			if o := outcome(r); o != 0 {
				r.Ack(o)
			}
		})
		require.NoError(t, c.FlushAcks(testContext(t)))
	}
	slices.Sort(got)
	return got
}

// Share group members consume one partition together. Released records are redelivered, but accepted and rejected ones
// are not, even after a broker crash. Records that were acquired at the time of the crash are redelivered.
func TestShareGroup(t *testing.T) {
	b := start(t, func(c *kafka.Config) { c.Partitions = 1 })
	p := b.client()
	require.NoError(t, setGroup(t, p, "s", "share.auto.offset.reset", "earliest"))
	assert.ErrorIs(t, setGroup(t, p, "s", "share.auto.offset.reset", "first"), kerr.InvalidConfig)
	assert.ErrorIs(t, setGroup(t, p, "s", "retention.ms", "5"), kerr.InvalidConfig)
	send := func(from, to int) {
		for i := from; i < to; i++ {
			require.NoError(t, p.ProduceSync(testContext(t), &kgo.Record{Topic: "jobs", Value: fmt.Append(nil, i)}).FirstErr())
		}
	}
	send(0, 6)
	member := func() *kgo.Client {
		return b.client(kgo.ShareGroup("s"), kgo.ConsumeTopics("jobs"), kgo.ShareMaxRecords(3), kgo.ShareMaxRecordsStrict())
	}
	one := member()
	got := consumeShared(t, one, 3, func(r *kgo.Record) kgo.AckStatus {
		return map[string]kgo.AckStatus{"0": kgo.AckAccept, "1": kgo.AckRelease, "2": kgo.AckReject}[string(r.Value)]
	})
	assert.Equal(t, []string{"0#1", "1#1", "2#1"}, got)
	one.Close() // closing the member releases the records that it had prefetched
	two := member()
	accept := func(*kgo.Record) kgo.AckStatus { return kgo.AckAccept }
	seen := map[string]bool{}
	for _, v := range consumeShared(t, two, 2, accept) {
		seen[v[:1]] = true
	}
	assert.True(t, seen["1"], "%v", seen)

	b.restart()
	three := member()
	for len(seen) < 4 {
		for _, v := range consumeShared(t, three, 1, accept) {
			assert.False(t, seen[v[:1]], "%s was acknowledged before the crash", v)
			seen[v[:1]] = true
		}
	}
	assert.Equal(t, map[string]bool{"1": true, "3": true, "4": true, "5": true}, seen)

	d, err := kadm.NewClient(b.client()).DescribeGroups(testContext(t), "s")
	require.NoError(t, err)
	assert.ErrorIs(t, d["s"].Err, kerr.GroupIDNotFound, "not a classic group")
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	other := b.client(kgo.ConsumerGroup("s"), kgo.ConsumeTopics("jobs"))
	assert.ErrorIs(t, other.PollFetches(ctx).Err0(), kerr.InconsistentGroupProtocol)
}

// Unacknowledged records are redelivered when their acquisition lock expires.
func TestAcquisitionLockExpires(t *testing.T) { synctest.Test(t, testAcquisitionLockExpires) }

func testAcquisitionLockExpires(t *testing.T) {
	b := startInMemory(t, func(c *kafka.Config) { c.Partitions = 1 })
	p := b.client()
	require.NoError(t, setGroup(t, p, "s", "share.auto.offset.reset", "earliest", "share.record.lock.duration.ms", "1000"))
	require.NoError(t, p.ProduceSync(testContext(t), &kgo.Record{Topic: "jobs", Value: []byte("v")}).FirstErr())
	silent := b.client(kgo.ShareGroup("s"), kgo.ConsumeTopics("jobs"))
	require.Len(t, silent.PollFetches(testContext(t)).Records(), 1)
	other := b.client(kgo.ShareGroup("s"), kgo.ConsumeTopics("jobs"))
	assert.NotEqual(t, []string{"v#1"}, consumeShared(t, other, 1, func(*kgo.Record) kgo.AckStatus { return kgo.AckAccept }))
}

func TestInvalidShareRequests(t *testing.T) {
	b := start(t, nil)
	c := b.client()
	who := func(name string) (*string, *string) { return &name, new("m") }
	fetch := func(epoch int32, edit func(*kmsg.ShareFetchRequest)) int16 {
		q := kmsg.NewPtrShareFetchRequest()
		q.GroupID, q.MemberID = who("s")
		q.ShareSessionEpoch = epoch
		if edit != nil {
			edit(q)
		}
		r, err := q.RequestWith(testContext(t), c.Broker(1))
		require.NoError(t, err)
		return r.ErrorCode
	}
	assert.Equal(t, kerr.ShareSessionNotFound.Code, fetch(5, nil))
	assert.Equal(t, kerr.ShareSessionNotFound.Code, fetch(-1, nil))
	assert.Equal(t, kerr.InvalidRequest.Code, fetch(0, func(q *kmsg.ShareFetchRequest) { q.MemberID = nil }))
	assert.Zero(t, fetch(0, nil))
	none := kmsg.NewPtrShareFetchRequest()
	none.GroupID, none.MemberID = who("s")
	none.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: [16]byte{1}, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}}
	reply, err := none.RequestWith(testContext(t), c.Broker(1))
	require.NoError(t, err)
	assert.Equal(t, kerr.UnknownTopicID.Code, reply.Topics[0].Partitions[0].ErrorCode)
	assert.NotNil(t, reply.Topics[0].Partitions[0].Records, "the Java client fails on null")
	assert.Zero(t, fetch(0, nil))
	assert.Equal(t, kerr.InvalidShareSessionEpoch.Code, fetch(2, nil))
	assert.Zero(t, fetch(1, nil))

	q := kmsg.NewPtrShareAcknowledgeRequest()
	q.GroupID, q.MemberID = who("s")
	r, err := q.RequestWith(testContext(t), c.Broker(1))
	require.NoError(t, err)
	assert.Equal(t, kerr.InvalidShareSessionEpoch.Code, r.ErrorCode, "only a fetch can open a session")

	beat := kmsg.NewPtrShareGroupHeartbeatRequest()
	beat.GroupID, beat.MemberID, beat.MemberEpoch = "s", "m", 3
	h, err := beat.RequestWith(testContext(t), c)
	require.NoError(t, err)
	assert.Equal(t, kerr.UnknownMemberID.Code, h.ErrorCode)

	alter := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	alter.GroupID = "s"
	topic := kmsg.NewAlterShareGroupOffsetsRequestTopic()
	topic.Topic = "none"
	topic.Partitions = append(topic.Partitions, kmsg.NewAlterShareGroupOffsetsRequestTopicPartition())
	alter.Topics = append(alter.Topics, topic)
	a, err := alter.RequestWith(testContext(t), c)
	require.NoError(t, err)
	assert.Equal(t, kerr.UnknownTopicOrPartition.Code, a.Topics[0].Partitions[0].ErrorCode)
}

func TestShareGroupReadsCompactedTransactions(t *testing.T) {
	for name, tc := range map[string]struct {
		steps string
		start int64
		want  string
	}{
		"a marker after a removed batch": {"begin a commit roll begin ab commit roll", 0, "ab"},
		"a marker after a removed tail":  {"begin ab commit roll begin bc commit roll", 1, "bc"},
		"a marker after a removed abort": {"begin x abort roll begin ab commit", 0, "ab"},
		"several such segments":          {"begin a commit roll begin a commit roll begin a commit roll", 0, "a"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := startInMemory(t, nil)
				run := b.scriptedLog("compact", kgo.TransactionalID("p"))
				run(tc.steps)

				start := map[service.Partition]int64{{Topic: "t"}: tc.start}
				b.svc.Coordinator().SetShared("s", start, func(err error) { assert.NoError(t, err) })
				synctest.Wait()

				c := b.client(kgo.ShareGroup("s"), kgo.ConsumeTopics("t"))
				assert.Equal(t, tc.want, pollKeys(t, c))
			})
		})
	}
}

// A worker that releases every poll with the bad record x still processes all the other records.
func TestBadRecordReachesTheDeliveryLimitAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startInMemory(t, nil)
		run := b.scriptedLog("delete")
		run("ab cxd ef")
		require.NoError(t, setGroup(t, b.client(), "s", "share.auto.offset.reset", "earliest"))

		var processed []string
		c := b.client(kgo.ShareGroup("s"), kgo.ConsumeTopics("t"))
		for ctx := testContext(t); ctx.Err() == nil; {
			var keys []string
			c.PollFetches(ctx).EachRecord(func(r *kgo.Record) { keys = append(keys, string(r.Key)) })
			if slices.Contains(keys, "x") {
				c.MarkAcks(kgo.AckRelease)
			} else {
				processed = append(processed, keys...)
			}
		}
		assert.ElementsMatch(t, []string{"a", "b", "c", "d", "e", "f"}, processed)
	})
}

func TestShareFetchRecordLimit(t *testing.T) {
	const batchOptimized, recordLimit = 0, 1
	for _, tc := range []struct {
		mode       int8
		maxRecords int32
		want       int64
	}{
		{recordLimit, 0, 0},
		{recordLimit, 1, 1},
		{batchOptimized, 0, 4},
		{batchOptimized, 1, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := startInMemory(t, nil)
			run := b.scriptedLog("delete")
			run("ab cd")
			require.NoError(t, setGroup(t, b.client(), "s", "share.auto.offset.reset", "earliest"))

			q := &kmsg.ShareFetchRequest{
				GroupID: new("s"), MemberID: new("m"), ShareAcquireMode: tc.mode, MaxRecords: tc.maxRecords,
				Topics: []kmsg.ShareFetchRequestTopic{{
					TopicID:    b.svc.Image().Topic("t").ID,
					Partitions: []kmsg.ShareFetchRequestTopicPartition{{}},
				}},
			}
			r := b.roundTrip(q, 2).(*kmsg.ShareFetchResponse)
			require.Zero(t, r.ErrorCode)

			var acquired int64
			for _, topic := range r.Topics {
				require.Zero(t, topic.Partitions[0].ErrorCode)
				for _, a := range topic.Partitions[0].AcquiredRecords {
					acquired += a.LastOffset - a.FirstOffset + 1
				}
			}
			assert.Equal(t, tc.want, acquired, "%+v", tc)
		})
	}
}
