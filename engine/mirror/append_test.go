package mirror_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"logbook/engine/client"
	"logbook/engine/kafkatest"
	"logbook/engine/mirror"
	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/server/servertest"
	"logbook/engine/stream"
	"logbook/engine/wire"
)

// interceptedLog passes each write to intercept, with a function that performs it.
type interceptedLog struct {
	stream.Transport
	intercept func(ctx context.Context, write writeFunc) (stream.Appended, error)
}

type writeFunc func(context.Context) (stream.Appended, error)

func (l interceptedLog) Produce(ctx context.Context, p stream.Partition, acks stream.Acks, records []record.Record) (stream.Appended, error) {
	return l.intercept(ctx, func(ctx context.Context) (stream.Appended, error) { return l.Transport.Produce(ctx, p, acks, records) })
}

func intercept(log *stream.Client, fn func(context.Context, writeFunc) (stream.Appended, error)) *stream.Client {
	return stream.New(interceptedLog{log.Transport(), fn})
}

// withoutNumbering writes as a transport does that cannot send the copy's sequence numbers, and as release 1.3 did.
func withoutNumbering(t *testing.T, log *stream.Client) *stream.Client {
	return intercept(log, func(_ context.Context, write writeFunc) (stream.Appended, error) { return write(t.Context()) })
}

func appendNumbers(t *testing.T, h *stream.TopicHandle, from, to int) {
	t.Helper()
	var records []record.Record
	for i := from; i < to; i++ {
		records = append(records, record.Record{Value: fmt.Append(nil, i)})
	}
	_, err := h.AppendTo(t.Context(), 0, records...)
	require.NoError(t, err)
}

func requireNumbers(t *testing.T, log *stream.Client, name string, want int) {
	t.Helper()
	h, err := log.Topic(t.Context(), name)
	require.NoError(t, err)
	n := 0
	for r, err := range h.Records(t.Context(), 0, 0) {
		require.NoError(t, err)
		require.Equal(t, fmt.Sprint(n), string(r.Value))
		n++
	}
	require.Equal(t, want, n)
}

// forEachTarget runs a test for each protocol, and for Apache Kafka under "make kafka".
func forEachTarget(t *testing.T, test func(*testing.T, *opener.Log)) {
	c := kafkatest.Start(t, kafkatest.Options{})
	all := map[string]string{"directory": t.TempDir(), "logbook": "logbook://" + c.Server(1).Address(), "kafka": "kafka://" + c.Bootstrap()}
	if address := os.Getenv("LOGBOOK_TEST_KAFKA"); address != "" {
		all["apache"] = "kafka://" + address
	}
	for name, address := range all {
		t.Run(name, func(t *testing.T) { test(t, open(t, address)) })
	}
}

// The last batch of an interrupted run reaches the target only after the next run has looked for its resume point.
func TestLateBatchIsNotStoredTwice(t *testing.T) {
	t.Parallel()
	forEachTarget(t, func(t *testing.T, target *opener.Log) {
		source := directory(t)
		for name, c := range map[string]struct {
			records, acknowledged int   // of the first run: the source's records, and the batches that it got stored
			deleted               int64 // the source's log start offset during the second run
			last                  bool  // the late batch arrives after the second run's first one
		}{
			"first batch":                {records: 1500},
			"later batch":                {records: 2200, acknowledged: 1},
			"shorter batch":              {records: 1300, acknowledged: 1},
			"batch with other records":   {records: 1500, deleted: 10},
			"overtaken batch":            {records: 2200, acknowledged: 1, last: true},
			"overtaken and shorter, too": {records: 300, last: true},
		} {
			t.Run(name, func(t *testing.T) {
				ctx, opt := t.Context(), mirror.Options{Topics: []string{rand.Text()}}
				h := createTopic(t, source.Client, opt.Topics[0], nil)
				defer target.DeleteTopic(ctx, h.Name())
				appendNumbers(t, h, 0, c.records)
				var late func()
				writes := 0
				_, err := mirror.Copy(ctx, source.Client, intercept(target.Client, func(ctx context.Context, write writeFunc) (stream.Appended, error) {
					writes++
					if writes <= c.acknowledged {
						return write(ctx)
					}
					late = func() { write(context.WithoutCancel(ctx)) }
					return stream.Appended{}, errors.New("killed")
				}), opt)
				require.ErrorContains(t, err, "killed")
				appendNumbers(t, h, c.records, 2500)
				_, err = source.DeleteRecords(ctx, h.Name(), 0, c.deleted)
				require.NoError(t, err)

				writes = 0
				reported := 0
				opt.Copied = func(_ string, n int) { reported += n }
				_, err = mirror.Copy(ctx, source.Client, intercept(target.Client, func(ctx context.Context, write writeFunc) (stream.Appended, error) {
					writes++
					if (writes == 1 && !c.last) || (writes == 2 && c.last) {
						late()
					}
					return write(ctx)
				}), opt)
				require.NoError(t, err)
				requireNumbers(t, target.Client, h.Name(), 2500)
				assert.Equal(t, 2500, reported)
			})
		}
	})
}

func TestRunsWithAndWithoutNumberingAlternate(t *testing.T) {
	t.Parallel()
	forEachTarget(t, func(t *testing.T, target *opener.Log) {
		source := directory(t)
		h := createTopic(t, source.Client, rand.Text(), nil)
		defer target.DeleteTopic(t.Context(), h.Name())
		for run, to := range []*stream.Client{withoutNumbering(t, target.Client), target.Client, withoutNumbering(t, target.Client), target.Client} {
			appendNumbers(t, h, 10*run, 10*run+10)
			_, err := mirror.Copy(t.Context(), source.Client, to, mirror.Options{})
			require.NoError(t, err)
		}
		requireNumbers(t, target.Client, h.Name(), 40)
	})
}

// The leader has the interrupted run's batch, but a follower keeps it from being committed.
func TestResumeWaitsForAnUncommittedBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		brokers, err := servertest.StartInMemory(t.TempDir(), 3, nil)
		require.NoError(t, err)
		defer brokers.Close()
		target, err := client.Dial(client.Options{Brokers: brokers.Addresses(), Dial: brokers.Dial})
		require.NoError(t, err)
		defer target.Close()
		source := directory(t)
		h := createTopic(t, source.Client, "t", nil)
		appendNumbers(t, h, 0, 10)
		_, err = mirror.Copy(t.Context(), source.Client, withoutNumbering(t, target.Client), mirror.Options{})
		require.NoError(t, err)
		time.Sleep(5 * time.Second)
		a, _ := brokers.Server(1).Service().Image().Assignment(stream.Partition{Topic: "t"})
		require.Len(t, a.ISR, 3)

		appendNumbers(t, h, 10, 20)
		_, err = mirror.Copy(t.Context(), source.Client, intercept(target.Client, func(_ context.Context, write writeFunc) (stream.Appended, error) {
			brokers.Cut(wire.BrokerID(a.Leader%3 + 1))
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
			defer cancel()
			return write(ctx)
		}), mirror.Options{})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		time.AfterFunc(time.Second, brokers.Heal)
		report, err := mirror.Copy(t.Context(), source.Client, target.Client, mirror.Options{})
		require.NoError(t, err)
		assert.EqualValues(t, 20, report.Partitions[0].Before)
		requireNumbers(t, target.Client, "t", 20)
	})
}

func TestCopyRetriesEveryRetriableError(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{})
	target := open(t, "kafka://"+c.Bootstrap())
	source := directory(t)
	h := createTopic(t, source.Client, "t", nil)

	records := 0
	for code := range int16(200) {
		if !kerr.IsRetriable(kerr.ErrorForCode(code)) {
			continue
		}
		appendNumbers(t, h, records, records+1)
		records++

		c.FailRequests(kafkatest.Requests{Type: "Produce"}, fmt.Sprint(code))
		_, err := mirror.Copy(t.Context(), source.Client, target.Client, mirror.Options{})
		require.NoError(t, err)
		require.Zero(t, c.PendingFaults())
		if errors.Is(kerr.ErrorForCode(code), kerr.CorruptMessage) {
			// That batch was resent without numbering, which later runs would then not use.
			require.NoError(t, target.DeleteTopic(t.Context(), "t"))
		}
	}
	requireNumbers(t, target.Client, "t", records)
}

// auditedLog writes each batch to the topic "audit" as well, and then stores it in parts.
type auditedLog struct {
	stream.Transport
	partSize int
}

func (l auditedLog) Produce(
	ctx context.Context, p stream.Partition, acks stream.Acks, records []record.Record,
) (stream.Appended, error) {
	if _, err := l.Transport.Produce(ctx, stream.Partition{Topic: "audit"}, acks, records); err != nil {
		return stream.Appended{}, err
	}

	var parts []stream.Appended
	for part := range slices.Chunk(records, l.partSize) {
		at, err := l.Transport.Produce(ctx, p, acks, part)
		if err != nil {
			return at, err
		}
		parts = append(parts, at)
	}
	return parts[0], nil
}

func TestNumberingAppliesOnlyToItsBatch(t *testing.T) {
	forEachTarget(t, func(t *testing.T, target *opener.Log) {
		ctx := t.Context()
		audit := createTopic(t, target.Client, "audit", nil)
		defer target.DeleteTopic(ctx, "audit")

		for _, partSize := range []int{4, 2, 1} {
			source := directory(t)
			h := createTopic(t, source.Client, rand.Text(), nil)
			defer target.DeleteTopic(ctx, h.Name())
			appendNumbers(t, h, 0, 4)

			to := auditedLog{target.Transport(), partSize}
			_, err := mirror.Copy(ctx, source.Client, stream.New(to), mirror.Options{})
			require.NoError(t, err)
			requireNumbers(t, target.Client, h.Name(), 4)
		}

		_, end, err := audit.Offsets(ctx, 0)
		require.NoError(t, err)
		assert.EqualValues(t, 12, end)
	})
}
