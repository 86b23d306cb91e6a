package bench

import (
	"context"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/schedule"
)

func TestWritesToEveryPartition(t *testing.T) {
	for _, writers := range []int{1, 2, 6, 8} {
		nextPartition, used := (&Workload{Writers: writers}).assignPartitions(6), map[int]bool{}
		for batch := range 24 {
			used[nextPartition(batch%writers)] = true
		}
		assert.Len(t, used, 6, "%d writers", writers)
	}
}

// A freezingBroker takes a millisecond for a write, and does nothing between from and until.
type freezingBroker struct {
	Broker
	from, until time.Time
	onlyReads   bool // writes go on during the freeze
	readErr     error
	batches     chan [][]byte
}

func (f *freezingBroker) write(ctx context.Context, _ int, values [][]byte) error {
	if !f.onlyReads && !time.Now().Before(f.from) {
		sleepUntil(ctx, f.until)
	}
	err := schedule.Sleep(ctx, time.Millisecond)
	f.batches <- values
	return err
}

func (f *freezingBroker) read(ctx context.Context, _ []int64, visit func([]byte)) error {
	for f.readErr == nil {
		select {
		case <-ctx.Done():
			return nil
		case values := <-f.batches:
			if !time.Now().Before(f.from) {
				sleepUntil(ctx, f.until)
			}
			time.Sleep(time.Microsecond) // so that the acknowledgement comes first
			for _, value := range values {
				visit(value)
			}
		}
	}
	return f.readErr
}

func (*freezingBroker) endOffsets(context.Context) ([]int64, error) { return []int64{0}, nil }

func newFreezingBroker(after, length time.Duration) *freezingBroker {
	from := time.Now().Add(after)
	return &freezingBroker{from: from, until: from.Add(length), batches: make(chan [][]byte, 1e4)}
}

// oneSecondBench can write 4,000 records a second to a freezingBroker.
func oneSecondBench(rate float64) *Workload {
	return &Workload{Size: StampBytes, Batch: 2, Writers: 2, Rate: rate, Duration: time.Second}
}

type benchRow func(*Workload, context.Context, Broker) (Result, error)

// forEachBenchRow runs a test in virtual time, for each row that has a broker's latencies.
func forEachBenchRow(t *testing.T, name string, test func(*testing.T, benchRow)) {
	for what, row := range map[string]benchRow{
		"end to end": (*Workload).endToEnd,
		"produce": func(b *Workload, ctx context.Context, broker Broker) (Result, error) {
			return b.produce(ctx, broker, 1)
		},
	} {
		t.Run(what+"/"+name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, row) })
		})
	}
}

func TestShowsAStallAnywhere(t *testing.T) {
	const ms = time.Millisecond
	for _, tc := range []struct {
		rate          float64
		after, length time.Duration
		records       int
	}{
		{1000, 0, 500 * ms, 1000},
		{1000, 200 * ms, 500 * ms, 1000},
		{1000, 800 * ms, 500 * ms, 800},
		{1000, 800 * ms, time.Hour, 800},
		{1000, 0, 5000 * ms, 0},
		{0, 200 * ms, 500 * ms, 2000},
		{0, 800 * ms, 500 * ms, 3200},
		{0, 800 * ms, time.Hour, 3200},
	} {
		name := fmt.Sprintf("rate %v, %v after %v", tc.rate, tc.length, tc.after)
		forEachBenchRow(t, name, func(t *testing.T, row benchRow) {
			broker := newFreezingBroker(tc.after, tc.length)
			r, err := row(oneSecondBench(tc.rate), t.Context(), broker)
			require.NoError(t, err)

			assert.InEpsilon(t, tc.length, r.Within[len(r.Within)-1].Time, 0.01)
			if tc.rate > 0 {
				assert.InEpsilon(t, tc.length, r.P99, 0.03)
			}
			assert.InDelta(t, tc.records, r.PerSecond, 4, "throughput counts only the window")
			assert.Zero(t, r.Unfinished)
		})
	}
}

func TestWaitsOnlyForABacklog(t *testing.T) {
	for _, tc := range []struct {
		rate       float64
		took       time.Duration
		unfinished float64
	}{
		{0, 2 * time.Second, 0},
		{1e-15, 2 * time.Second, 0},
		{333, 2 * time.Second, 0},
		{5000, 2500 * time.Millisecond, 0},
		{100_000, 3 * time.Second, 94_000},
		{1e30, 3 * time.Second, 1e30},
	} {
		forEachBenchRow(t, fmt.Sprint(tc.rate), func(t *testing.T, row benchRow) {
			b := oneSecondBench(tc.rate)
			b.WarmUp = time.Second
			began := time.Now()
			r, err := row(b, t.Context(), newFreezingBroker(0, 0))
			require.NoError(t, err)

			assert.InEpsilon(t, tc.took, time.Since(began), 0.002)
			assert.InDelta(t, tc.unfinished, r.Unfinished, 0)
			assert.InDelta(t, 1, r.Seconds, 0)
		})
	}
}

func TestWaitsForTheConsumer(t *testing.T) {
	const ms = time.Millisecond
	for name, tc := range map[string]struct {
		freeze, took, p99 time.Duration
		unfinished        float64
		readErr           error
	}{
		"catches up":   {freeze: 500 * ms, took: 1300 * ms, p99: 490 * ms},
		"stays frozen": {freeze: time.Hour, took: 2000 * ms, p99: ms, unfinished: 100},
		"fails":        {took: 1000 * ms, unfinished: 500, readErr: io.EOF},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				broker := newFreezingBroker(800*ms, tc.freeze)
				broker.onlyReads = true
				broker.readErr = tc.readErr
				began := time.Now()
				r, err := oneSecondBench(1000).endToEnd(t.Context(), broker)
				require.ErrorIs(t, err, tc.readErr)

				assert.InEpsilon(t, tc.took, time.Since(began), 0.002)
				assert.InDelta(t, tc.p99, r.P99, float64(ms))
				assert.InDelta(t, tc.unfinished, r.Unfinished, 0)
			})
		})
	}
}

func TestEndsAtAnInterrupt(t *testing.T) {
	for name, tc := range map[string]struct {
		rate  float64
		after time.Duration
	}{
		"between two batches":        {3, 100 * time.Millisecond},
		"as the writers catch up":    {100_000, 1500 * time.Millisecond},
		"as the consumer catches up": {1000, 1500 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, interrupt := context.WithCancel(t.Context())
				time.AfterFunc(tc.after, interrupt)
				broker := newFreezingBroker(0, time.Hour)
				broker.onlyReads = true

				began := time.Now()
				_, err := oneSecondBench(tc.rate).endToEnd(ctx, broker)
				require.ErrorIs(t, err, context.Canceled)
				assert.InEpsilon(t, tc.after, time.Since(began), 0.002)
			})
		})
	}
}
