package kafka_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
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
