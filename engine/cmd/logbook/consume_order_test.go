package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/internal/clients/sink"
	"logbook/engine/internal/schedule"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
	"logbook/engine/wire"
)

const outageTimeout = 10 * time.Second

var errOutage = errors.New("the leader is down")

// unevenLog serves one batch in each fetch, and the higher partitions faster.
type unevenLog struct {
	stream.Transport
	isDown func(stream.Fetch) bool // such a fetch fails after outageTimeout; may be nil
}

func (l unevenLog) Fetch(ctx context.Context, q stream.Fetch) (stream.Fetched, error) {
	if l.isDown != nil && l.isDown(q) {
		if err := schedule.Sleep(ctx, outageTimeout); err != nil {
			return stream.Fetched{}, err
		}
		return stream.Fetched{}, errOutage
	}

	if err := schedule.Sleep(ctx, time.Duration(10-q.Partition.ID)*time.Millisecond); err != nil {
		return stream.Fetched{}, err
	}
	q.MaxBytes = 1
	return l.Transport.Fetch(ctx, q)
}

// openTopics returns a log whose topics a and b have four partitions, with batches of the given
// sizes in each. A record's key is its partition, and its value is its offset.
func openTopics(t *testing.T, batches ...int) stream.Transport {
	e, err := engine.Open("data", engine.Options{FS: vfs.NewMem()})
	require.NoError(t, err)
	t.Cleanup(func() { e.Close() })

	for _, name := range []string{"a", "b"} {
		h, err := e.CreateTopic(t.Context(), name, 4, nil)
		require.NoError(t, err)
		for p := range 4 {
			offset := 0
			for _, size := range batches {
				batch := make([]record.Record, size)
				for i := range batch {
					batch[i] = record.Record{Key: fmt.Append(nil, p), Value: fmt.Append(nil, offset)}
					offset++
				}
				_, err := h.AppendTo(t.Context(), p, batch...)
				require.NoError(t, err)
			}
		}
	}
	return e.Transport()
}

type consumed struct {
	records string // separated by spaces, each as its topic, partition and offset
	notes   string
	elapsed time.Duration
	err     error
}

// consumeTopics reads the topics of openTopics, after setup has changed the command.
func consumeTopics(
	ctx context.Context, t *testing.T, log stream.Transport, names string, setup func(*consumeCmd),
) consumed {
	var out, notes strings.Builder
	c := &consumeCmd{
		o: &globalFlags{timeout: outageTimeout}, partition: -1, from: "earliest",
		format: "%t%p%o ", encoding: "text", out: sink.New(&out, nil), notes: &notes,
	}
	setup(c)
	require.NoError(t, c.parseFlags(consumeCommand(c.o), strings.Fields(names)))

	var topics []wire.Topic
	for name := range strings.FieldsSeq(names) {
		topics = append(topics, wire.Topic{Name: name, Partitions: make([]wire.Partition, 4)})
	}
	began := time.Now()
	err := without(c.readPartitions(ctx, log, topics), errCountReached)
	require.NoError(t, without(c.flush(), syscall.EPIPE))
	return consumed{strings.TrimSpace(out.String()), notes.String(), time.Since(began), err}
}

func withoutFlags(*consumeCmd) {}

func TestSmallReadPrintsPartitionsInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := unevenLog{Transport: openTopics(t, 1, 1)}
		for want, setup := range map[string]func(*consumeCmd){
			"b00 b01 b10 b11 b20 b21 b30 b31 a00 a01 a10 a11 a20 a21 a30 a31": withoutFlags,

			"b00 b01 b10":                     func(c *consumeCmd) { c.count = 3 },
			"b20 b21 a20":                     func(c *consumeCmd) { c.count, c.filter.key = 3, "2" },
			"b01 b11 b21 b31 a01 a11 a21 a31": func(c *consumeCmd) { c.last = 1 },
			"b00 b10 b20 b30 a00 a10 a20 a30": func(c *consumeCmd) { c.until = "1" },
		} {
			got := consumeTopics(t.Context(), t, log, "b a", setup)
			require.NoError(t, got.err)
			assert.Equal(t, want, got.records)
			assert.Empty(t, got.notes)
		}

		got := consumeTopics(t.Context(), t, log, "a b", func(c *consumeCmd) { c.from = "1" })
		assert.Equal(t, 10*time.Millisecond, got.elapsed, "the partitions are fetched together")
	})
}

func TestOrderEndsAtItsLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log := unevenLog{Transport: openTopics(t, 25_001)}
		for want, setup := range map[string]func(*consumeCmd){
			"a01": func(c *consumeCmd) { c.count, c.from = 1, "1" },
			"a30": func(c *consumeCmd) { c.count = 1 },
		} {
			assert.Equal(t, want, consumeTopics(t.Context(), t, log, "a", setup).records)
		}
	})
}

func TestUnavailablePartitionHidesNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := unevenLog{Transport: openTopics(t, 1, 1)}
		log.isDown = func(q stream.Fetch) bool { return q.Partition.ID%2 == 0 }

		got := consumeTopics(t.Context(), t, log, "a", withoutFlags)
		assert.ErrorIs(t, got.err, errOutage)
		assert.ErrorContains(t, got.err, "a/0")
		assert.ElementsMatch(t, strings.Fields("a10 a11 a30 a31"), strings.Fields(got.records))

		got = consumeTopics(t.Context(), t, log, "a b", func(c *consumeCmd) { c.until = "1" })
		assert.ErrorIs(t, got.err, errOutage)
		assert.Equal(t, "a10 a30 b10 b30", got.records)

		got = consumeTopics(t.Context(), t, log, "a", func(c *consumeCmd) {
			c.count, c.filter.key = 1, "3"
		})
		assert.ErrorContains(t, got.err, "fetching from a/0: the leader is down", "despite --count")
		assert.Equal(t, "a30", got.records)
	})
}

func TestStoppedBrokerCostsAtMostTwoTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := unevenLog{Transport: openTopics(t, 1, 1)}
		log.isDown = func(q stream.Fetch) bool { return q.Offset > 0 }

		got := consumeTopics(t.Context(), t, log, "a b", withoutFlags)
		assert.ErrorIs(t, got.err, errOutage)
		assert.Equal(t, "a00 a10 a20 a30 b00 b10 b20 b30", got.records)
		assert.Less(t, got.elapsed, 3*outageTimeout)
	})
}

// hangingLog answers no fetch from an offset on. Such fetches fail one after another, like requests
// that queue on one connection. At offset 0, the highest partition is first in the queue.
type hangingLog struct {
	stream.Transport
	from int64
}

func (l hangingLog) Fetch(ctx context.Context, q stream.Fetch) (stream.Fetched, error) {
	if q.Offset < l.from {
		return l.Transport.Fetch(ctx, q)
	}

	place := 3 * (4 - q.Partition.ID)
	if q.Offset > 0 {
		place = 3 * (1 + q.Partition.ID) // these are sent in turn
	}
	return stream.Fetched{}, cmp.Or(schedule.Sleep(ctx, time.Duration(place)*outageTimeout), errOutage)
}

func TestHangingBrokerCostsOneMoreTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		topics := unevenLog{Transport: openTopics(t, 1, 1)}
		for from, want := range []string{"", "a00 a10 a20 a30"} {
			got := consumeTopics(t.Context(), t, hangingLog{topics, int64(from)}, "a", withoutFlags)
			assert.ErrorIs(t, got.err, errOutage)
			assert.Equal(t, want, got.records)
			assert.Equal(t, 4*outageTimeout, got.elapsed.Round(time.Second))
		}
	})
}

func TestEndOfOutputDoesNotWaitForLaterPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := unevenLog{Transport: openTopics(t, 1, 1)}
		log.isDown = func(q stream.Fetch) bool { return q.Partition.ID == 2 }

		got := consumeTopics(t.Context(), t, log, "a", func(c *consumeCmd) { c.count = 3 })
		assert.NoError(t, got.err)
		assert.Equal(t, "a00 a01 a10", got.records)
		assert.Empty(t, got.notes)
		assert.Less(t, got.elapsed, outageTimeout)

		closed := onWrite(func() error { return syscall.EPIPE })
		got = consumeTopics(t.Context(), t, log, "a", func(c *consumeCmd) { c.out = sink.New(closed, nil) })
		assert.Equal(t, syscall.EPIPE, got.err)
		assert.Less(t, got.elapsed, outageTimeout)
	})
}

func TestInterruptPrintsWhatWasFetched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := unevenLog{Transport: openTopics(t, 1, 1)}
		log.isDown = func(q stream.Fetch) bool { return q.Partition.ID == 0 }

		for count, want := range []string{"a10 a20 a30", "a10"} {
			ctx, interrupt := context.WithCancel(t.Context())
			time.AfterFunc(time.Second, interrupt)

			got := consumeTopics(ctx, t, log, "a", func(c *consumeCmd) { c.count = int64(count) })
			assert.ErrorIs(t, got.err, context.Canceled)
			assert.Equal(t, want, got.records)
			assert.Empty(t, got.notes)
			assert.Equal(t, time.Second, got.elapsed)
		}
	})
}
