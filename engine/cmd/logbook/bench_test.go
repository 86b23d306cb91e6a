package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
)

const shortBench = " --for 20ms --warm-up 0s"

func TestBenchUsesAddressAndCredentials(t *testing.T) {
	t.Parallel()
	const token = "a token of sixteen and more"
	c := kafkatest.Start(t, kafkatest.Options{Token: token})
	native := c.Server(1).Address()
	_, stderr, code := run(t, "secret\n", "user", "set", "alice", "--token", token, "-b", native)
	require.Zero(t, code, stderr)
	for _, tc := range []struct{ variable, flags string }{
		{native, "--acks 1"},
		{native, "--protocol kafka --acks -1"},
		{native, "--protocol kafka --acks 0"},
		{"kafka://" + c.Bootstrap() + "?sasl=scram-sha-256", ""},
		{refusingAddress(t), "--protocol kafka -b " + c.Bootstrap()},
	} {
		args := strings.Fields("bench --user alice --token secret --timeout 1m " + tc.flags + shortBench)
		out, code := runWithEnv(t, []string{"LOGBOOK_BROKERS=" + tc.variable}, args...)
		assert.Zero(t, code, "%v: %s", tc, out)
		assert.Contains(t, out, "end to end", tc)
	}
}

// The Kafka benchmark must honor --acks. Idempotence requires acks=all, so the test checks that the client sends no
// InitProducerId request with --acks 1.
func TestBenchKafkaAcks(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{})
	c.DelayRequests(kafkatest.Requests{Type: "InitProducerId"}, time.Millisecond)
	bench := "bench --protocol kafka --timeout 1m -b " + c.Bootstrap() + shortBench
	_, stderr, code := run(t, "", strings.Fields(bench+" --acks 1")...)
	require.Zero(t, code, stderr)
	assert.Equal(t, 1, c.PendingFaults())
	c.Heal()
	_, stderr, code = run(t, "", strings.Fields(bench+" --acks some")...)
	assert.Equal(t, exitUsage, code, stderr)

	for acks, want := range map[string]kgo.Acks{"leader": kgo.LeaderAck(), "quorum": kgo.AllISRAcks()} {
		b, err := newBenchKafka(&globalFlags{brokers: "kafka://" + c.Bootstrap()}, acks)
		require.NoError(t, err)
		assert.Equal(t, want, b.(*benchKafka).c.OptValue(kgo.RequiredAcks))
		b.close()
	}
}

func TestBenchOnATrimmedTopic(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"used": 1}})
	c.Produce("used", "first", "second")
	native := c.Server(1).Address()
	_, stderr, code := run(t, "", "topic", "trim", "used", "--before", "1", "-b", native)
	require.Zero(t, code, stderr)

	args := strings.Fields("bench used --size 8 --timeout 1m -b " + native + shortBench)
	_, stderr, code = run(t, "", args...)
	assert.Zero(t, code, stderr)
}

func TestBenchDeletesOnlyItsTemporaryTopic(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{})
	native := c.Server(1).Address()
	for _, flags := range []string{"-b " + native, "one -b " + native, "two -b kafka://" + c.Bootstrap()} {
		_, stderr, code := run(t, "", strings.Fields("bench --size 8 --timeout 1m "+flags+shortBench)...)
		require.Zero(t, code, stderr)
	}

	topics, _, _ := run(t, "", "topic", "list", "-b", native)
	assert.Regexp(t, `(?s)\bone\b.*\btwo\b`, topics)
	assert.NotContains(t, topics, "bench-")
}

func TestBenchWritesToEveryPartition(t *testing.T) {
	for _, writers := range []int{1, 2, 6, 8} {
		nextPartition, used := (&benchCmd{writers: writers}).assignPartitions(6), map[int]bool{}
		for batch := range 24 {
			used[nextPartition(batch%writers)] = true
		}
		assert.Len(t, used, 6, "%d writers", writers)
	}
}

// A freezingBroker takes a millisecond for a write, and does nothing between from and until.
type freezingBroker struct {
	benchBroker
	from, until time.Time
	onlyReads   bool // writes go on during the freeze
	readErr     error
	batches     chan [][]byte
}

func newFreezingBroker(after, length time.Duration) *freezingBroker {
	from := time.Now().Add(after)
	return &freezingBroker{from: from, until: from.Add(length), batches: make(chan [][]byte, 1e4)}
}

func (f *freezingBroker) write(ctx context.Context, _ int, values [][]byte) error {
	if !f.onlyReads && !time.Now().Before(f.from) {
		sleepUntil(ctx, f.until)
	}
	err := sleep(ctx, time.Millisecond)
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

// oneSecondBench can write 4,000 records a second to a freezingBroker.
func oneSecondBench(rate float64) *benchCmd {
	return &benchCmd{size: stampBytes, batch: 2, writers: 2, rate: rate, duration: time.Second}
}

type benchRow func(*benchCmd, context.Context, benchBroker) (benchResult, error)

// forEachBenchRow runs a test in virtual time, for each row that has a broker's latencies.
func forEachBenchRow(t *testing.T, name string, test func(*testing.T, benchRow)) {
	for what, row := range map[string]benchRow{
		"end to end": (*benchCmd).endToEnd,
		"produce": func(b *benchCmd, ctx context.Context, broker benchBroker) (benchResult, error) {
			return b.produce(ctx, broker, 1)
		},
	} {
		t.Run(what+"/"+name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, row) })
		})
	}
}

func TestBenchShowsAStallAnywhere(t *testing.T) {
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
			assert.Zero(t, r.unfinished)
		})
	}
}

func TestBenchWaitsOnlyForABacklog(t *testing.T) {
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
			b.warmUp = time.Second
			began := time.Now()
			r, err := row(b, t.Context(), newFreezingBroker(0, 0))
			require.NoError(t, err)

			assert.InEpsilon(t, tc.took, time.Since(began), 0.002)
			assert.InDelta(t, tc.unfinished, r.unfinished, 0)
			assert.InDelta(t, 1, r.Seconds, 0)
		})
	}
}

func TestBenchWaitsForTheConsumer(t *testing.T) {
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
				assert.InDelta(t, tc.unfinished, r.unfinished, 0)
			})
		})
	}
}

func TestBenchEndsAtAnInterrupt(t *testing.T) {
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

func TestBenchNotesOmittedBatches(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{})
	for _, address := range []string{c.Server(1).Address(), "kafka://" + c.Bootstrap()} {
		args := strings.Fields("bench --rate 1e12 --timeout 1m --json -b " + address + shortBench)
		stdout, stderr, code := run(t, "", args...)
		require.Zero(t, code, stderr)

		assert.NotContains(t, stdout, "note")
		for _, row := range []string{"relay", "produce", "end to end"} {
			assert.Regexp(t, "note: "+row+`: \d+ of the batches .* percentiles omit them`, stderr)
		}
	}
}
