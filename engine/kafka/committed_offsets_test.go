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
		"TxnOffsetCommit":    b.roundTrip(txnCommit, 3).(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode,
		"AddPartitionsToTxn": b.roundTrip(add, 3).(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode,
	} {
		assert.Equal(t, kerr.NotCoordinator, kerr.ErrorForCode(code), name)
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
