package kafka_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"logbook/engine/kafkatest"
	"logbook/engine/server"
	"logbook/engine/vfs"
)

// A broker with a replaced disk knows no topics until it has reached the controller. It sends clients to another
// coordinator, because they would take UNKNOWN_TOPIC_OR_PARTITION to mean that the topic was deleted.
func TestCoordinatorRequestsBeforeTheMetadataArrives(t *testing.T) {
	t.Parallel()
	replaced := false
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, Topics: map[string]int{"t": 1}, Configure: func(_ int, cfg *server.Config) {
		if replaced {
			cfg.Log.FS = vfs.NewMem()
		}
	}})
	c.Crash(3)
	c.Cut(3, 1)
	c.Cut(3, 2)
	replaced = true
	c.Restart(3)
	require.Nil(t, c.Server(3).Service().Image().Topic("t"))
	b := &broker{t: t, address: c.Addrs()[2]}

	commit := &kmsg.OffsetCommitRequest{
		Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)}},
	}
	txnCommit := &kmsg.TxnOffsetCommitRequest{
		TransactionalID: "p", Group: "g", Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)}},
	}
	add := &kmsg.AddPartitionsToTxnRequest{TransactionalID: "p", Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}}}
	for name, code := range map[string]int16{
		"OffsetCommit":       b.roundTrip(commit, 6).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode,
		"OffsetCommit by ID": b.roundTrip(commit, 10).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode,
		"TxnOffsetCommit":    b.roundTrip(txnCommit, 3).(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode,
		"AddPartitionsToTxn": b.roundTrip(add, 3).(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode,
	} {
		assert.Equal(t, kerr.NotCoordinator, kerr.ErrorForCode(code), name)
	}
}

// A failed OffsetFetch must not look like "nothing committed" to a client that reads only the
// partition's error code.
func TestFailedOffsetFetchFailsEachPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
		c.CreateTopic("t", 1, nil)
		k := client(t, c, kgo.MaxVersions(kversion.V2_8_0()))
		found := kadm.NewClient(k).FindGroupCoordinators(testContext(t), "g")["g"]
		require.NoError(t, found.Err)
		time.Sleep(time.Second)

		q := &kmsg.OffsetFetchRequest{Group: "g"}
		q.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0}}}
		r, err := q.RequestWith(testContext(t), k.Broker(int(found.NodeID)%3+1))
		require.NoError(t, err)

		assert.Equal(t, kerr.NotCoordinator.Code, r.ErrorCode)
		assert.Equal(t, kerr.NotCoordinator.Code, r.Topics[0].Partitions[0].ErrorCode)
	})
}

// A broker without a controller may have been deposed, so its clients must look elsewhere.
func TestOffsetFetchWithoutAController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
		c.CreateTopic("t", 1, nil)
		k := client(t, c, kgo.MaxVersions(kversion.V2_8_0()))
		found := kadm.NewClient(k).FindGroupCoordinators(testContext(t), "g")["g"]
		require.NoError(t, found.Err)
		time.Sleep(time.Second)

		id := int(found.NodeID)
		c.Cut(id, id%3+1)
		c.Cut(id, (id+1)%3+1)
		time.Sleep(10 * time.Second)

		q := &kmsg.OffsetFetchRequest{Group: "g"}
		q.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0}}}
		k = client(t, c, kgo.MaxVersions(kversion.V2_8_0()), kgo.SeedBrokers(c.Addrs()[id-1]))
		r, err := q.RequestWith(testContext(t), k.SeedBrokers()[0])
		require.NoError(t, err)

		assert.Equal(t, kerr.CoordinatorNotAvailable.Code, r.ErrorCode)
		assert.Equal(t, kerr.NotCoordinator.Code, r.Topics[0].Partitions[0].ErrorCode)
	})
}

// With too few in-sync replicas, a partition has either its committed offset or an error.
// The group's error is one that librdkafka retries.
func TestOffsetFetchWithTooFewReplicas(t *testing.T) {
	for name, moves := range map[string]bool{"same coordinator": false, "new coordinator": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				strict := func(_ int, cfg *server.Config) { cfg.MinInSync = 3 }
				c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true, Configure: strict})
				c.CreateTopic("t", 1, nil)
				k := client(t, c, kgo.MaxVersions(kversion.V2_8_0()), kgo.RequestTimeoutOverhead(time.Minute))
				admin := kadm.NewClient(k)
				offsets := kadm.Offsets{"t": {0: {Topic: "t", At: 5}}}
				require.NoError(t, admin.CommitAllOffsets(testContext(t), "g", offsets))
				stopped := int(admin.FindGroupCoordinators(testContext(t), "g")["g"].NodeID)
				if !moves {
					stopped = stopped%3 + 1
				}
				c.Stop(stopped)
				time.Sleep(5 * time.Second)

				found := admin.FindGroupCoordinators(testContext(t), "g")["g"]
				require.NoError(t, found.Err)
				q := &kmsg.OffsetFetchRequest{Group: "g"}
				q.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0}}}
				r, err := q.RequestWith(testContext(t), k.Broker(int(found.NodeID)))
				require.NoError(t, err)

				assert.Equal(t, kerr.CoordinatorLoadInProgress.Code, r.ErrorCode)
				if p := r.Topics[0].Partitions[0]; moves && p.Offset < 0 {
					assert.Equal(t, kerr.NotCoordinator.Code, p.ErrorCode)
				} else {
					assert.Zero(t, p.ErrorCode)
					assert.EqualValues(t, 5, p.Offset)
				}
			})
		})
	}
}

// expireOffsetsAfter sets offsets.retention.minutes. The broker applies it every 30 seconds.
func (b *broker) expireOffsetsAfter(minutes string) {
	change := []kadm.AlterConfig{{Name: "offsets.retention.minutes", Value: &minutes}}
	r, err := kadm.NewClient(b.client()).AlterBrokerConfigs(b.t.Context(), change)
	require.NoError(b.t, err)
	require.NoError(b.t, r[0].Err)
}

func TestBriefMembersKeepOffsets(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{"classic": nil, "consumer": {kgo.ServerSideBalancer()}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := startInMemory(t, nil)
				b.expireOffsetsAfter("2")
				run := b.scriptedLog("delete")
				run("a")

				admin := kadm.NewClient(b.client())
				require.NoError(t, admin.CommitAllOffsets(t.Context(), "g", kadm.Offsets{"t": {0: {At: 1}}}))
				committed := func() kadm.OffsetResponses {
					offsets, err := admin.FetchOffsets(t.Context(), "g")
					require.NoError(t, err)
					return offsets
				}

				// Each member finds nothing to commit, and leaves before the next sweep.
				time.Sleep(10 * time.Second)
				for range 5 {
					member := b.client(append(opts, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))...)
					time.Sleep(5 * time.Second)
					member.Close()
					time.Sleep(55 * time.Second)
				}
				assert.Len(t, committed(), 1)

				time.Sleep(2 * time.Minute)
				assert.Empty(t, committed())
			})
		})
	}
}

func TestShareGroupOffsetsDoNotExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startInMemory(t, nil)
		b.expireOffsetsAfter("2")
		run := b.scriptedLog("delete")
		work := func() string {
			c := b.client(kgo.ShareGroup("s"), kgo.ConsumeTopics("t"))
			defer c.Close()
			return pollKeys(t, c)
		}
		require.Empty(t, work())

		run("a")
		time.Sleep(5 * time.Minute)
		assert.Equal(t, "a", work())

		run("b")
		b.restart()
		time.Sleep(5 * time.Minute)
		assert.Equal(t, "b", work(), "after a restart")
	})
}

// A consumer commits a record of the deleted topic, whose leader epoch was 0.
func TestLateCommitOfEpochZero(t *testing.T) {
	for software, want := range map[string]error{
		"librdkafka":        kerr.UnknownTopicOrPartition,
		"apache-kafka-java": kerr.UnknownTopicOrPartition,
		"sarama":            nil, // it commits 0 for an unknown epoch
	} {
		synctest.Test(t, func(t *testing.T) {
			c := kafkatest.Start(t, kafkatest.Options{InMemory: true, Topics: map[string]int{"t": 1}})
			admin := kadm.NewClient(client(t, c, named(software, "1", kmsg.OffsetCommit, 8)...))
			commit := func(epoch int32) error {
				offsets := kadm.Offsets{"t": {0: {Topic: "t", At: 10, LeaderEpoch: epoch}}}
				return admin.CommitAllOffsets(testContext(t), "g", offsets)
			}
			require.NoError(t, commit(0), software)

			_, err := admin.DeleteTopic(testContext(t), "t")
			require.NoError(t, err)
			c.CreateTopic("t", 1, nil)

			assert.ErrorIs(t, commit(0), want, software)
			assert.NoError(t, commit(-1), software)
		})
	}
}

func TestOffsetsByTopicID(t *testing.T) {
	t.Parallel()
	b := start(t, nil)
	admin := kadm.NewClient(b.client())
	create := func() [16]byte {
		created, err := admin.CreateTopic(testContext(t), 1, 1, nil, "t")
		require.NoError(t, err)
		return created.ID
	}
	deleted := create()
	_, err := admin.DeleteTopic(testContext(t), "t")
	require.NoError(t, err)
	current := create()
	require.NoError(t, admin.CommitAllOffsets(testContext(t), "g", kadm.Offsets{"t": {0: {Topic: "t", At: 1, LeaderEpoch: -1}}}))

	commit := &kmsg.OffsetCommitRequest{Group: "g", Generation: -1}
	fetch := kmsg.OffsetFetchRequestGroup{Group: "g"}
	for i, id := range [][16]byte{current, deleted} {
		commit.Topics = append(commit.Topics, kmsg.OffsetCommitRequestTopic{
			TopicID: id, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: int64(5 + i), LeaderEpoch: -1}},
		})
		fetch.Topics = append(fetch.Topics, kmsg.OffsetFetchRequestGroupTopic{TopicID: id, Partitions: []int32{0}})
	}
	committed := b.roundTrip(commit, 10).(*kmsg.OffsetCommitResponse).Topics
	both := &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{fetch, {Group: "g"}}}
	fetched := b.roundTrip(both, 10).(*kmsg.OffsetFetchResponse).Groups

	for i, want := range []struct {
		id     [16]byte
		offset int64
		code   int16
	}{{current, 5, 0}, {deleted, -1, kerr.UnknownTopicID.Code}} {
		assert.Equal(t, want.id, committed[i].TopicID)
		assert.Equal(t, want.code, committed[i].Partitions[0].ErrorCode)
		got := fetched[0].Topics[i]
		assert.Equal(t, want.id, got.TopicID)
		assert.Equal(t, want.offset, got.Partitions[0].Offset)
		assert.Equal(t, want.code, got.Partitions[0].ErrorCode)
	}
	assert.Equal(t, fetched[0].Topics[:1], fetched[1].Topics, "a request for all topics")

	inTransaction := &kmsg.TxnOffsetCommitRequest{TransactionalID: "p", Group: "g", Topics: []kmsg.TxnOffsetCommitRequestTopic{
		{TopicID: deleted, Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)},
	}}
	refused := b.roundTrip(inTransaction, 6).(*kmsg.TxnOffsetCommitResponse).Topics[0]
	assert.Equal(t, deleted, refused.TopicID)
	assert.Equal(t, kerr.UnknownTopicID.Code, refused.Partitions[0].ErrorCode)
}
