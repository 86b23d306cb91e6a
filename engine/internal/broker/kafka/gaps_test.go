package kafka_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"logbook/engine/kafkatest"
	"logbook/engine/record"
)

// refuseBatch stores batch 0, has broker 1 refuse another, and makes that broker the leader.
func refuseBatch(t *testing.T, software string, refused int32) (*kafkatest.Cluster, func(int32) error) {
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true})
	createOnBrokers(t, c, 2, 1, 3)
	// franz-go does not repeat its name after an ApiVersions request that was too new.
	k := client(t, c, kgo.SoftwareNameAndVersion(software, "1"), kgo.MaxVersions(kversion.V4_0_0()))
	write := func(sequence int32) error {
		return sendSequenced(t, k.Broker(1), record.Producer{ID: 7, BaseSequence: sequence}, nil)
	}

	require.NoError(t, sendSequenced(t, k.Broker(2), record.Producer{ID: 7}, nil))
	require.ErrorIs(t, write(refused), kerr.NotLeaderForPartition)
	c.Stop(2)
	time.Sleep(5 * time.Second)
	return c, write
}

func TestBatchesBehindAGapAreRetriable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, write := refuseBatch(t, "librdkafka", 1)

		assert.ErrorIs(t, write(2), kerr.NotLeaderForPartition)
		assert.ErrorIs(t, write(3), kerr.NotLeaderForPartition)
		for sequence := range int32(4) {
			assert.NoError(t, write(sequence))
		}
		assert.Equal(t, []string{"0", "1", "2", "3"}, c.Values("t"))
		assert.ErrorIs(t, write(5), kerr.OutOfOrderSequenceNumber, "no outage explains this gap")
	})
}

// A producer that gave up on the refused batch learns of the gap at its first retry.
func TestResentBatchBehindAGapIsOutOfOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, write := refuseBatch(t, "librdkafka", 1)

		require.ErrorIs(t, write(2), kerr.NotLeaderForPartition)
		assert.ErrorIs(t, write(2), kerr.OutOfOrderSequenceNumber)
	})
}

// Resending cannot fill such a gap, which an unclean election can leave.
func TestGapAheadOfTheRefusedBatchIsOutOfOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, write := refuseBatch(t, "librdkafka", 2)

		assert.ErrorIs(t, write(3), kerr.OutOfOrderSequenceNumber)
	})
}

func TestProducerThatNeverResendsLearnsOfTheGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, write := refuseBatch(t, "librdkafka", 1)

		for behind := range int32(5) {
			require.ErrorIs(t, write(2+behind), kerr.NotLeaderForPartition)
		}
		assert.ErrorIs(t, write(7), kerr.OutOfOrderSequenceNumber)
	})
}

func TestOtherClientsFindAGapOutOfOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, write := refuseBatch(t, "sarama", 1)

		assert.ErrorIs(t, write(2), kerr.OutOfOrderSequenceNumber)
	})
}
