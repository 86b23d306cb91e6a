package takeover_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/testkit/txntest"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

// A workload runs random, interleaved transactions on a compacted topic and a topic with short retention, and checks
// the topics against a model. Each record goes to both.
type workload struct {
	t         *testing.T
	random    *rand.Rand
	table     stream.Partition // compacted
	events    stream.Partition
	writes    []modelWrite // in log order
	producers [3]struct {
		*txntest.Producer
		committed *bool // the outcome of the open transaction; nil if there is none
	}
}

type modelWrite struct {
	record.Record
	committed *bool
}

func newWorkload(t *testing.T, seed uint64) *workload {
	t.Logf("seed %d", seed)
	return &workload{
		t: t, random: rand.New(rand.NewPCG(seed, 0)),
		table: stream.Partition{Topic: fmt.Sprint("table-", seed)}, events: stream.Partition{Topic: fmt.Sprint("events-", seed)},
	}
}

// A handover says what the producers can expect of the broker that has just started.
type handover int

const (
	continues   handover = iota // everything is as before
	completes                   // open transactions can be ended, and then the producers start again
	interrupted                 // open transactions are aborted
)

// run is one broker's turn. It ends with transactions left open.
func (w *workload) run(c *stream.Client, h handover) {
	for name, settings := range map[string]topic.Settings{
		w.table.Topic:  {"cleanup.policy": "compact", "segment.ms": "20", "delete.retention.ms": "100", "min.cleanable.dirty.ratio": "0.01"},
		w.events.Topic: {"segment.ms": "20", "retention.bytes": "2000"},
	} {
		_, err := c.EnsureTopic(w.t.Context(), stream.Topic{Name: name, Partitions: 1, Settings: settings})
		require.NoError(w.t, err)
	}
	w.resume(c, h)
	w.step(40)
	for i := range w.producers {
		w.end(i)
	}
	w.verify(c)
	w.step(6)
	w.write(0)
}

func (w *workload) resume(c *stream.Client, h handover) {
	for i := range w.producers {
		p := &w.producers[i]
		if p.Producer != nil {
			p.Transport = c.Transport()
			if h == continues {
				continue
			}
		}
		switch {
		case p.committed == nil:
		case h == interrupted:
			_, err := c.Transport().EndTransaction(w.t.Context(), p.ID, true)
			require.Error(w.t, err, "an aborted transaction was committed")
		case i == 0 || w.random.IntN(2) == 0: // otherwise the next producer aborts it
			w.end(i)
		}
		p.Producer, p.committed = txntest.Start(w.t, c.Transport(), fmt.Sprint(w.table.Topic, "-", i), 15*time.Minute), nil
	}
}

func (w *workload) step(n int) {
	for range n {
		i := w.random.IntN(len(w.producers))
		if w.random.IntN(4) == 0 {
			w.end(i)
		} else {
			w.write(i)
		}
	}
}

// write adds a record to a producer's transaction. Most keys are overwritten soon, and some never, so that compaction
// leaves parts of transactions.
func (w *workload) write(i int) {
	p := &w.producers[i]
	r := record.Record{Key: fmt.Append(nil, "hot-", w.random.IntN(3)), Value: fmt.Append(nil, len(w.writes))}
	switch w.random.IntN(8) {
	case 0:
		r.Value = nil
	case 1, 2:
		r.Key = fmt.Append(nil, "cold-", len(w.writes))
	}
	if p.committed == nil {
		p.committed = new(bool)
	}
	p.Append(w.table, r)
	p.Append(w.events, r)
	w.writes = append(w.writes, modelWrite{r, p.committed})
}

func (w *workload) end(i int) {
	if p := &w.producers[i]; p.committed != nil {
		*p.committed = w.random.IntN(4) > 0
		p.End(*p.committed)
		p.committed = nil
	}
}

// verify waits until the compacted topic has one record per key, and compares both topics with the model.
func (w *workload) verify(c *stream.Client) {
	format := func(r record.Record) string { return fmt.Sprintf("%s=%s", r.Key, r.Value) }
	var wantEvents []string
	wantTable := map[string]string{}
	for _, x := range w.writes {
		if !*x.committed {
			continue
		}
		wantEvents = append(wantEvents, format(x.Record))
		wantTable[string(x.Key)] = string(x.Value)
		if x.Value == nil {
			delete(wantTable, string(x.Key))
		}
	}
	awaitStable(w.t, c, w.table.Topic)
	awaitStable(w.t, c, w.events.Topic)
	require.EventuallyWithT(w.t, func(t *assert.CollectT) {
		// Kafka rolls a segment only when it appends, and never compacts the active one.
		_, err := c.Transport().Produce(w.t.Context(), w.table, stream.AcksQuorum, []record.Record{{Key: []byte("roll")}})
		require.NoError(t, err)
		table := map[string]string{}
		for _, r := range w.read(t, c, w.table) {
			require.NotContains(t, table, string(r.Key), "not compacted yet")
			if r.Value != nil {
				table[string(r.Key)] = string(r.Value)
			}
		}
		assert.Equal(t, wantTable, table)
	}, time.Minute, 50*time.Millisecond)
	var events []string
	for _, r := range w.read(w.t, c, w.events) {
		events = append(events, format(r))
	}
	require.NotEmpty(w.t, events)
	require.LessOrEqual(w.t, len(events), len(wantEvents))
	require.Equal(w.t, wantEvents[len(wantEvents)-len(events):], events, "retention removes only the oldest records")
}

// read returns a partition's committed records. It starts over if retention has moved the log start offset meanwhile.
func (w *workload) read(t require.TestingT, c *stream.Client, p stream.Partition) []record.Record {
	for {
		bounds, err := browse.Bounds(w.t.Context(), c.Transport(), p)
		require.NoError(t, err)
		var records []record.Record
		reader := browse.NewReader(c.Transport().Fetch, p)
		reader.SkipDeleted = func(_, _ int64) bool { return true }
		for f, err := range reader.Range(w.t.Context(), bounds.Start, bounds.End) {
			require.NoError(t, err)
			records = append(records, f.Records...)
		}
		after, err := browse.Bounds(w.t.Context(), c.Transport(), p)
		require.NoError(t, err)
		if after.Start == bounds.Start {
			return records
		}
	}
}
