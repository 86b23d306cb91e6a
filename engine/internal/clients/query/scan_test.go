package query

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/internal/quantity"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// fakeLog is a topic whose fetches return 20 offsets.
type fakeLog struct {
	stream.Transport
	records [][]record.Record
	ends    []int64
	start   int64 // the log start offset of every partition
	epoch   int32
	fetches int
	empty   int // number of fetches that return nothing, as a new leader's can
}

func newFakeLog(partitions int) *fakeLog {
	return &fakeLog{records: make([][]record.Record, partitions), ends: make([]int64, partitions)}
}

func (l *fakeLog) add(partition int, ms int64, value string) {
	l.records[partition] = append(l.records[partition], record.Record{Offset: l.ends[partition], Timestamp: time.UnixMilli(ms), Value: []byte(value)})
	l.ends[partition]++
}

func (l *fakeLog) Offset(_ context.Context, p stream.Partition, where stream.Where, at time.Time) (int64, error) {
	if where == stream.Earliest {
		return l.start, nil
	}
	for _, r := range l.records[p.ID] {
		if where == stream.AtTime && !r.Timestamp.Before(at) {
			return r.Offset, nil
		}
	}
	return l.ends[p.ID], nil
}

func (l *fakeLog) Fetch(_ context.Context, q stream.Fetch) (stream.Fetched, error) {
	l.fetches++
	if q.Offset < l.start {
		return stream.Fetched{}, &failure.Error{Code: failure.OutOfRange, LogStartOffset: l.start}
	}
	if l.empty > 0 {
		l.empty--
		return stream.Fetched{NextOffset: q.Offset, HighWatermark: q.Offset}, nil
	}
	f := stream.Fetched{NextOffset: min(q.Offset+20, l.ends[q.Partition.ID]), LeaderEpoch: l.epoch, TopicEpoch: l.epoch}
	for _, r := range l.records[q.Partition.ID] {
		if r.Offset >= q.Offset && r.Offset < f.NextOffset {
			f.Records = append(f.Records, r)
		}
	}
	return f, nil
}

func (l *fakeLog) scan(t *testing.T, q Query) *Scan {
	var partitions []stream.Partition
	for id := range l.records {
		partitions = append(partitions, stream.Partition{Topic: "t", ID: id})
	}
	m := NewMatcher(q)
	spans, err := m.Locate(t.Context(), l, partitions)
	require.NoError(t, err)
	return &Scan{Transport: l, Matcher: m, Spans: spans}
}

// readAll returns the values of a scan's matches, and the error that ended it.
func readAll(ctx context.Context, s *Scan) (values []string, err error) {
	for {
		r, err := s.Next(ctx)
		if r == nil || err != nil {
			return values, err
		}
		values = append(values, string(r.Value))
	}
}

// mergeMatches is the specification of the order: filter each partition completely, then merge by timestamp.
func (l *fakeLog) mergeMatches(text string, backward bool) (values []string) {
	var lists [][]record.Record
	for _, records := range l.records {
		list := slices.DeleteFunc(slices.Clone(records), func(r record.Record) bool { return !strings.Contains(string(r.Value), text) })
		if backward {
			slices.Reverse(list)
		}
		lists = append(lists, list)
	}
	for {
		first := -1
		for i, list := range lists {
			if len(list) > 0 && (first < 0 || list[0].Timestamp.Before(lists[first][0].Timestamp) != backward) {
				first = i
			}
		}
		if first < 0 {
			return values
		}
		values, lists[first] = append(values, string(lists[first][0].Value)), lists[first][1:]
	}
}

// The order does not depend on where a scan is paused and resumed, even with gaps and timestamps out of order.
func TestOrderSurvivesPauses(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 1))
		log, rarity, jitter := newFakeLog(1+random.IntN(5)), 1+random.IntN(60), []int64{1, 5, 1000}[random.IntN(3)]
		for i := range int64(random.IntN(600)) {
			p := random.IntN(len(log.records))
			log.add(p, i/2+random.Int64N(jitter), fmt.Sprint([]string{"needle", "hay"}[min(1, random.IntN(rarity))], i))
			if random.IntN(20) == 0 {
				log.ends[p] += random.Int64N(50)
			}
		}
		backward, limit, pauses := seed%2 == 0, random.IntN(6), random.IntN(4)
		var got []string
		var positions []int64
		for requests := 0; ; requests++ {
			require.Less(t, requests, 2000, "seed %d makes no progress", seed)
			s := log.scan(t, Query{Text: "needle"})
			s.Backward, s.Limit, s.Pause = backward, limit, func() bool { return random.IntN(3) < pauses }
			for i, offset := range positions {
				if backward {
					s.Spans[i].Stop = offset
				} else {
					s.Spans[i].Start = offset
				}
			}
			values, err := readAll(t.Context(), s)
			got, positions = append(got, values...), s.Positions()
			if !errors.Is(err, ErrPaused) {
				require.NoError(t, err)
				require.False(t, s.More())
				break
			}
		}
		require.Equal(t, log.mergeMatches("needle", backward), got, "seed %d", seed)
	}
}

func TestScanSeeks(t *testing.T) {
	log := newFakeLog(2)
	for i := range int64(20_000) {
		log.add(int(i%2), i, fmt.Sprint("n", i, "."))
	}
	log.add(0, 1001, "late")
	at := func(ms int64) quantity.Position { return quantity.Position{Kind: "time", At: time.UnixMilli(ms)} }
	got, err := readAll(t.Context(), log.scan(t, Query{From: at(1000), Until: at(1002), MaxLateness: 10 * time.Millisecond}))
	require.NoError(t, err)
	assert.Equal(t, []string{"n1000.", "n1001."}, got)
	assert.Equal(t, 2, log.fetches)

	got, err = readAll(t.Context(), log.scan(t, Query{From: at(1000), Until: at(1002)}))
	require.NoError(t, err)
	assert.Equal(t, []string{"n1000.", "late", "n1001."}, got, "without MaxLateness, a late record is found")

	s := log.scan(t, Query{Text: "n19990."})
	s.Backward, s.Limit = true, 50
	r, err := s.Next(t.Context())
	require.NoError(t, err)
	assert.Equal(t, "n19990.", string(r.Value))
	assert.Less(t, s.Scanned, int64(4000), "a recent match is returned without reading the other partition to its start")
}

func TestScanBuffersBoundedMemory(t *testing.T) {
	log, value := newFakeLog(64), strings.Repeat("x", 600<<10)
	log.add(0, 0, value)
	for offset := range int64(19) {
		log.records[0] = append(log.records[0], record.Record{Offset: offset + 1, Value: log.records[0][0].Value})
		log.ends[0]++
	}
	for _, backward := range []bool{false, true} {
		s := log.scan(t, Query{})
		s.Backward = backward
		for range 20 {
			r, err := s.Next(t.Context())
			require.NoError(t, err)
			require.NotNil(t, r)
			require.LessOrEqual(t, len(s.cursors[0].found), 1, "a partition's share is 1 MiB")
		}
		assert.Equal(t, int64(20), s.Scanned)
	}
}

func TestLogChangesDuringAScan(t *testing.T) { synctest.Test(t, testLogChangesDuringAScan) }

func testLogChangesDuringAScan(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*fakeLog, context.CancelFunc)
		records int
		want    string
	}{
		"retention":       {func(l *fakeLog, _ context.CancelFunc) { l.start = 90 }, 30, "deleted before they could be read"},
		"recreated topic": {func(l *fakeLog, _ context.CancelFunc) { l.epoch++ }, 20, "deleted and recreated"},
		"failover":        {func(l *fakeLog, _ context.CancelFunc) { l.empty = 2 }, 100, ""},
		"truncation":      {func(l *fakeLog, _ context.CancelFunc) { l.empty = 100 }, 20, "offsets 20 to 99 were not read"},
		"interrupt":       {func(_ *fakeLog, cancel context.CancelFunc) { cancel() }, 20, context.Canceled.Error()},
	} {
		log := newFakeLog(1)
		for i := range int64(100) {
			log.add(0, i, "v")
		}
		ctx, cancel := context.WithCancel(t.Context())
		s := log.scan(t, Query{})
		s.Progress = func(done, total int64) {
			if done == 20 && total == 100 && log.fetches == 1 {
				c.change(log, cancel)
			}
		}
		got, err := readAll(ctx, s)
		assert.Len(t, got, c.records, name)
		said := strings.Join(s.Notes(ctx), "")
		if err != nil {
			said = err.Error()
		}
		assert.Contains(t, said, c.want, name)
		assert.Equal(t, c.want == "", said == "", name)
		cancel()
	}
}
