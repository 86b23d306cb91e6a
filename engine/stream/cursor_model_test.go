package stream_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// TestNoRecordIsSkipped mixes fetches, seeks, commits, failed transactions, retention, recreation
// and restarts. In the end, the program has handled every record that it did not ask to skip.
func TestNoRecordIsSkipped(t *testing.T) {
	seeds := uint64(3)
	if testmode.Exhaustive {
		seeds = 40
	}
	resets := []stream.Reset{stream.ResetError, stream.ResetToEarliest, stream.ResetToLatest}
	for _, kind := range readerKinds {
		for _, reset := range resets {
			for seed := range seeds {
				t.Run(fmt.Sprint(kind, "/", reset, "/", seed), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { runSkipModel(t, kind, reset, seed) })
				})
			}
		}
	}
}

// skipModel is a program that reads the topic "t". Each record's value is its name.
type skipModel struct {
	*rewindRig
	*rand.Rand
	t     *testing.T
	kind  string
	reset stream.Reset
	trace []string

	input    anyReader
	producer *stream.TransactionalProducer

	recreations int
	start, end  int64
	done        map[string]bool // handled outside a transaction, or rightly skipped

	// ResetToLatest may skip while overtaken is set.
	overtaken bool
	moved     bool                    // by a seek or a rewind, since the reader was opened
	gap       *stream.OutOfRangeError // the first that a failed transaction saw
}

func runSkipModel(t *testing.T, kind string, reset stream.Reset, seed uint64) {
	m := &skipModel{
		rewindRig: newRewindRig(t, 1), Rand: rand.New(rand.NewPCG(seed, 0)),
		t: t, kind: kind, reset: reset, done: map[string]bool{},
	}
	m.recreate()
	m.open()

	steps := []func(){
		m.disturb, m.disturb, m.disturb, m.restart, m.process, m.transact, m.transact,
		func() { m.finish(m.seek()) },
	}
	for range 6 {
		for range 10 {
			steps[m.IntN(len(steps))]()
		}
		m.check()
	}
}

func (m *skipModel) logf(format string, args ...any) {
	m.trace = append(m.trace, fmt.Sprintf(format, args...))
}

func (m *skipModel) names(from, to int64) (names []string) {
	for offset := from; offset < to; offset++ {
		names = append(names, fmt.Sprint(m.recreations, ":", offset))
	}
	return names
}

func (m *skipModel) finish(names []string) {
	for _, name := range names {
		m.done[name] = true
	}
}

func (m *skipModel) committed() (int64, bool) {
	offset, ok, err := m.Committed(m.t.Context(), "g", "t", 0)
	require.NoError(m.t, err)
	return offset, ok
}

// disturb changes the topic.
func (m *skipModel) disturb() {
	switch n := m.IntN(8); {
	case n == 0:
		m.recreate()
	case n < 4:
		m.trim()
	default:
		m.append()
	}
	synctest.Wait() // for a member's prefetch
}

func (m *skipModel) append() {
	end := m.end + 1 + m.Int64N(8)
	m.logf("append up to %d", end)

	var records []record.Record
	for _, name := range m.names(m.end, end) {
		records = append(records, record.Record{Value: []byte(name)})
	}
	require.NoError(m.t, errOf(m.handle.AppendTo(m.t.Context(), 0, records...)))
	m.end = end
}

func (m *skipModel) trim() {
	m.start += m.Int64N(m.end - m.start + 1)
	m.logf("delete below %d", m.start)
	require.NoError(m.t, errOf(m.DeleteRecords(m.t.Context(), "t", 0, m.start)))

	committed, ok := m.committed()
	if m.reset != stream.ResetError || !ok {
		m.finish(m.names(0, m.start))
	}
	if m.start > min(committed, stream.PositionOf(m.input.Reader, tableInput)) {
		m.overtaken = true
	}
}

func (m *skipModel) recreate() {
	m.logf("recreate")
	log := stream.New(m.transport.Transport)
	require.NoError(m.t, log.DeleteTopic(m.t.Context(), "t"))
	require.NoError(m.t, errOf(m.CreateTopic(m.t.Context(), "t", 1, nil)))

	m.recreations++
	m.start, m.end = 0, 0
	m.overtaken, m.gap = false, nil
	m.append()
}

// open first ends any open transaction, so that the group's offset is known.
func (m *skipModel) open() {
	require.NoError(m.t, m.transactional(m.t, nil).Close())
	if _, ok := m.committed(); !ok && m.reset == stream.ResetToLatest {
		m.finish(m.names(0, m.end)) // the topic is new to the group
	}

	m.input = m.openReader(m.t, m.kind, m.reset)
	m.producer = m.transactional(m.t, m.input.Reader)
	m.moved, m.gap = false, nil
	synctest.Wait()
}

func (m *skipModel) restart() {
	m.logf("restart")
	require.NoError(m.t, m.producer.Close())
	require.NoError(m.t, m.input.Close())
	if m.IntN(2) == 0 {
		m.append()
	}
	m.open()
}

// seek returns the records that it skips.
func (m *skipModel) seek() []string {
	from, to := stream.PositionOf(m.input.Reader, tableInput), m.Int64N(m.end+1)
	m.logf("seek from %d to %d", from, to)
	require.NoError(m.t, m.input.seek(to))
	synctest.Wait()

	m.moved, m.gap = true, nil
	return m.names(from, to)
}

// poll reads to the end, and seeks past gaps. It returns the records, and in a transaction also those
// of the gaps, since they are rightly skipped only if it commits.
func (m *skipModel) poll(inTransaction bool) (names []string) {
	if m.overtaken && m.reset == stream.ResetToLatest {
		m.finish(m.names(0, m.end))
	}

	for {
		got, err := m.input.fetch(10*time.Second, 1+m.IntN(8))
		for _, r := range got {
			names = append(names, string(r.Value))
		}

		switch gap, isGap := errors.AsType[*stream.OutOfRangeError](err); {
		case isGap && inTransaction:
			names = append(names, m.skipGap(gap)...)
		case isGap:
			m.finish(m.skipGap(gap))
			m.gap = nil
		case errors.Is(err, context.DeadlineExceeded):
			m.logf("poll %v", names)
			m.overtaken = m.overtaken && (len(names) > 0 || m.moved)
			return names
		case !errors.Is(err, failure.UnknownTopic): // from the moment without a topic
			require.NoError(m.t, err)
		}
	}
}

// skipGap returns the records that the program knows it has missed. A retry must miss no others.
func (m *skipModel) skipGap(gap *stream.OutOfRangeError) []string {
	m.logf("gap from %d to %d", gap.Position, gap.After)
	require.Less(m.t, gap.Position, gap.First, "%q", m.trace)
	if m.gap == nil || m.gap.Position != gap.Position {
		m.gap = gap
	}

	require.NoError(m.t, m.input.seek(gap.After))
	return m.names(gap.Position, max(gap.First, min(gap.After, m.gap.After)))
}

// process handles records without a transaction.
func (m *skipModel) process() {
	names := m.poll(false)
	m.gap = nil
	switch m.IntN(4) {
	case 0: // killed before it has handled them
		m.restart()
		return
	case 1:
		m.disturb()
	}

	m.finish(names)
	if len(names) > 0 {
		m.logf("commit: %v", m.input.Commit(m.t.Context()))
	}
}

func (m *skipModel) transact() {
	var names []string
	before := m.IntN(3) == 0
	if before {
		names = m.poll(false)
		m.gap = nil
	}
	faults := []string{"", "", "function", "function", "write", "commit request", "commit response"}
	fault := faults[m.IntN(len(faults))]

	m.logf("begin")
	err := m.producer.Transact(m.t.Context(), func(tx *stream.Transaction) error {
		if m.IntN(4) == 0 {
			names = append(names, m.seek()...)
		}
		if !before {
			names = append(names, m.poll(true)...)
		}
		if m.IntN(3) == 0 {
			m.disturb()
		}

		if fault == "function" {
			return errLost
		}
		m.transport.fault = fault
		return tx.Append(m.t.Context(), "out", record.Record{Value: []byte(strings.Join(names, " "))})
	})
	m.transport.fault = ""
	m.logf("end with %q: %v", fault, err)
	synctest.Wait()

	if err == nil {
		m.gap = nil
	} else {
		m.moved = true
	}
}

// check reads to the end without faults, and looks for records that were never handled.
func (m *skipModel) check() {
	m.logf("check")
	for range 2 { // the first may learn the outcome of an earlier transaction
		_ = m.producer.Transact(m.t.Context(), func(*stream.Transaction) error { return errLost })
	}
	m.finish(m.poll(false))
	require.NoError(m.t, m.producer.Transact(m.t.Context(), func(*stream.Transaction) error { return nil }))

	out, err := m.Topic(m.t.Context(), "out")
	require.NoError(m.t, err)
	for r, err := range out.Records(m.t.Context(), 0, 0) {
		require.NoError(m.t, err)
		m.finish(strings.Fields(string(r.Value)))
	}
	for _, name := range m.names(0, m.end) {
		require.True(m.t, m.done[name], "record %s was skipped:\n%s", name, strings.Join(m.trace, "\n"))
	}

	committed, ok := m.committed()
	m.overtaken = m.overtaken && (!ok || committed != m.end)
	m.gap = nil
}
