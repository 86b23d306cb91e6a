package bench

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/schedule"
)

// foreignValues returns what other producers, including other benchmarks, may write.
func foreignValues() [][]byte {
	other := oneSecondBench(0).newBatch()
	newRecordStamper().stamp(other)

	timestamp := binary.BigEndian.AppendUint64(nil, uint64(time.Now().UnixNano()))
	return append(other, nil, []byte{}, []byte("short"), []byte("100000000"), timestamp,
		make([]byte, StampBytes), bytes.Repeat([]byte{0xff}, 1024))
}

// A sharedBroker is a broker whose consumer also gets foreign records, even during a freeze, and
// gets each record twice.
type sharedBroker struct{ Broker }

func (s sharedBroker) read(ctx context.Context, from []int64, visit func([]byte)) error {
	go func() {
		for schedule.Sleep(ctx, time.Millisecond) == nil {
			for _, value := range foreignValues() {
				visit(value)
			}
		}
	}()

	return s.Broker.read(ctx, from, func(value []byte) {
		visit(value)
		visit(value)
	})
}

func TestEndToEndIgnoresForeignRecords(t *testing.T) {
	for _, freeze := range []time.Duration{0, 500 * time.Millisecond, time.Hour} {
		t.Run(fmt.Sprint("a final stall of ", freeze), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				measure := func(shared bool) Result {
					freezing := newFreezingBroker(800*time.Millisecond, freeze)
					freezing.onlyReads = true
					var broker Broker = freezing
					if shared {
						broker = sharedBroker{freezing}
					}

					r, err := oneSecondBench(100).endToEnd(t.Context(), broker)
					require.NoError(t, err)
					r.CPU = 0
					return r
				}

				alone := measure(false)
				require.Positive(t, alone.Records)
				assert.Equal(t, alone, measure(true))
			})
		})
	}
}

// A sliceBroker has one partition, and takes a millisecond to write a batch or to read a record.
// It serves one writer.
type sliceBroker struct {
	Broker
	log [][]byte
}

func (s *sliceBroker) write(ctx context.Context, _ int, values [][]byte) error {
	s.log = append(s.log, foreignValues()...)
	s.log = append(s.log, values...)
	return schedule.Sleep(ctx, time.Millisecond)
}

func (s *sliceBroker) read(ctx context.Context, from []int64, visit func([]byte)) error {
	for _, value := range s.log[from[0]:] {
		if schedule.Sleep(ctx, time.Millisecond) == nil {
			visit(value)
		}
	}
	<-ctx.Done()
	return nil
}

func TestConsumeCountsOnlyWhatItProduced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := oneSecondBench(10)
		b.Writers = 1
		broker := &sliceBroker{}
		_, err := b.produce(t.Context(), broker, 1) // an earlier run
		require.NoError(t, err)

		starts := []int64{int64(len(broker.log))}
		_, err = b.produce(t.Context(), broker, 1)
		require.NoError(t, err)
		r, err := b.consume(t.Context(), broker, starts)
		require.NoError(t, err)

		read := 1000 * b.Batch / (b.Batch + len(foreignValues()))
		assert.InDelta(t, read, r.Records, 2)
	})
}

func TestDeliveryTrackerForgetsConsumedBatches(t *testing.T) {
	tracker := newDeliveryTracker(3)
	tracker.stamper.first = 1<<64 - 2 // so that the stamps wrap around
	b := &Workload{Size: StampBytes, Batch: 3}
	batches := [][][]byte{b.newBatch(), b.newBatch()}
	for i, values := range batches {
		tracker.add(values, time.Unix(int64(i), 0))
	}

	for _, i := range []int{1, 0} { // partitions deliver in any order
		for _, value := range batches[i] {
			due, ok := tracker.deliver(value)
			assert.True(t, ok)
			assert.Equal(t, time.Unix(int64(i), 0), due)
		}
	}
	assert.Empty(t, tracker.pending)
}
