package stream_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

// TestModel makes the same random calls on each transport, and compares the results with slices.
// It overwrites whatever it passes or gets, and cancels the context of one change in ten.
func TestModel(t *testing.T) {
	seeds := uint64(1)
	if testmode.Exhaustive {
		seeds = 30
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			eachTransport(t, func(t *testing.T, r *rig) { runModel(t, r, seed) })
		})
	}
}

var modelSteps = []func(*model){
	(*model).append, (*model).append, (*model).send, (*model).appendConcurrently,
	(*model).sendConcurrently, (*model).transact,
	(*model).scan, (*model).follow, (*model).consume, (*model).consumeInGroup,
	(*model).setOffsets, (*model).deleteRecords, (*model).changeTopic, (*model).reopen,
}

// model is the expected state of one topic, and of the group with the same name.
type model struct {
	*rig
	*rand.Rand
	t       *testing.T
	ctx     context.Context
	name    string
	logs    []*modelLog
	commits map[int]int64
}

type modelLog struct {
	start, end int64
	records    []record.Record // without markers and aborted records
}

func (l *modelLog) add(records ...record.Record) {
	for _, r := range records {
		r.Offset = l.end
		l.records = append(l.records, r.Clone())
		l.end++
	}
}

func (l *modelLog) from(offset int64) []record.Record {
	return slices.DeleteFunc(slices.Clone(l.records), func(r record.Record) bool {
		return r.Offset < max(offset, l.start)
	})
}

func runModel(t *testing.T, r *rig, seed uint64) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	m := &model{rig: r, Rand: rand.New(rand.NewPCG(seed, 0)), t: t, ctx: ctx, name: "t"}
	m.Client, m.owner = r.dial(0)
	defer func() { m.owner.Close() }()

	m.create()
	for range 100 {
		pick(m, modelSteps...)(m)
		m.checkOffsets()
	}
	m.follow()
}

func pick[T any](m *model, choices ...T) T { return choices[m.IntN(len(choices))] }

func (m *model) partition() (int, *modelLog) {
	p := m.IntN(len(m.logs))
	return p, m.logs[p]
}

func (m *model) id(p int) stream.Partition { return stream.Partition{Topic: m.name, ID: p} }

func (m *model) offset(l *modelLog) int64 { return pick(m, l.start, l.end, m.Int64N(l.end+1)) }

func (m *model) time() time.Time { return time.UnixMilli(900_000_000_000 + m.Int64N(1000)) }

func (m *model) records(n int) (records []record.Record) {
	bytes := func() []byte { return pick(m, nil, []byte{}, []byte{0xff, 0}, fmt.Append(nil, m.Int())) }
	for range n {
		r := record.Record{Offset: m.Int64N(9), Timestamp: m.time(), Key: bytes(), Value: bytes()}
		for range m.IntN(3) {
			r.Headers = append(r.Headers, record.Header{Key: pick(m, "", "h", "é"), Value: bytes()})
		}
		records = append(records, r)
	}
	return records
}

// overwrite clears all that an owner can reach, also with append.
func overwrite(records ...record.Record) {
	for _, r := range records {
		clear(r.Key[:cap(r.Key)])
		clear(r.Value[:cap(r.Value)])
		for _, h := range r.Headers {
			clear(h.Value[:cap(h.Value)])
		}
		clear(r.Headers[:cap(r.Headers)])
	}
}

// next checks that got is the first of want, and returns the rest.
func (m *model) next(want []record.Record, got record.Record) []record.Record {
	require.NotEmpty(m.t, want, "unexpected record %v", got)
	require.True(m.t, want[0].Equal(got), "got %v, want %v", got, want[0])
	overwrite(got)
	return want[1:]
}

// change makes a call that should return want, and reports whether it should have had an effect.
func (m *model) change(name string, want error, call func(context.Context) error) bool {
	ctx := m.ctx
	if m.IntN(10) == 0 && want == nil {
		ctx = canceledContext()
		want = context.Canceled
	}
	m.expect(name, want, call(ctx))
	return want == nil
}

func (m *model) expect(name string, want, err error) {
	if !errors.Is(err, want) {
		m.t.Errorf("%s: want %v, got %v", name, want, err)
	}
}

func (m *model) checkOffsets() {
	for p, l := range m.logs {
		start, end, err := m.handle.Offsets(m.ctx, p)
		for m.kafka && err == nil && end < l.end { // Kafka writes markers after it responds
			q := stream.Fetch{Partition: m.id(p), Offset: end, MaxWait: time.Second}
			require.NoError(m.t, errOf(m.Transport().Fetch(m.ctx, q)))
			start, end, err = m.handle.Offsets(m.ctx, p)
		}
		require.NoError(m.t, err)
		require.Equal(m.t, [2]int64{l.start, l.end}, [2]int64{start, end}, "offsets")

		// A commit may include the markers that follow its last record.
		offset, ok, err := m.Committed(m.ctx, m.name, m.name, p)
		require.NoError(m.t, err)
		want, committed := m.commits[p]
		require.Equal(m.t, committed, ok, "has a commit")
		require.Equal(m.t, len(l.from(want)), len(l.from(offset)), "committed %d, want %d", offset, want)
		if ok {
			m.commits[p] = offset
		}
	}
}

func (m *model) create() {
	m.logs = nil
	m.commits = map[int]int64{}
	for range 1 + m.IntN(2) {
		m.logs = append(m.logs, &modelLog{})
	}
	h, err := m.Create(m.ctx, stream.Topic{
		Name: m.name, Partitions: len(m.logs), Settings: topic.Settings{"retention.ms": "-1"},
	})
	require.NoError(m.t, err)
	if m.handle == nil { // otherwise the old handle has to serve the new topic
		m.handle = h
	}
}

func (m *model) changeTopic() {
	if len(m.logs) == 4 {
		remove := func(ctx context.Context) error { return m.DeleteTopic(ctx, m.name) }
		if m.change("DeleteTopic", nil, remove) {
			m.create()
		}
		return
	}

	grow := func(ctx context.Context) error {
		return m.AlterTopic(ctx, m.name, stream.TopicChange{Partitions: len(m.logs) + 1})
	}
	if m.change("AlterTopic", nil, grow) {
		m.logs = append(m.logs, &modelLog{})
	}
}

func (m *model) reopen() {
	require.NoError(m.t, m.owner.Close())
	m.Client, m.owner = m.dial(0)
	var err error
	m.handle, err = m.Topic(m.ctx, m.name)
	require.NoError(m.t, err)
}

func (m *model) append() {
	p, l := m.partition()
	records := m.records(pick(m, 0, 1, 1, 3, 40))
	codec := record.Compression(m.IntN(5))
	if len(records) == 0 {
		var want error
		if !m.kafka {
			want = failure.BadRequest
		}
		m.expect("an empty AppendTo", want, errOf(m.handle.AppendTo(m.ctx, p)))
		return
	}

	var at stream.Appended
	write := func(ctx context.Context) (err error) {
		at, err = m.handle.AppendTo(stream.WithCompression(ctx, codec), p, records...)
		return err
	}
	if m.change("AppendTo", nil, write) {
		require.Equal(m.t, l.end, at.Offset)
		require.True(m.t, at.Timestamp.Equal(records[0].Timestamp), "Appended.Timestamp")
		l.add(records...)
	}
	overwrite(records...)
}

func (m *model) send() {
	producer, err := m.Producer(m.ctx, m.name, stream.ProducerOptions{
		Acks: pick(m, "", stream.AcksLeader, stream.AcksKafkaAll), Linger: pick(m, 0, time.Hour),
		BatchRecords: pick(m, 0, 1, 3), BufferBytes: pick(m, 0, 500), MaxInFlight: pick(m, 0, 1),
	})
	require.NoError(m.t, err)
	offsets := map[*stream.Pending]int64{}
	for _, r := range m.records(m.IntN(12)) {
		p, l := m.partition()
		pending, err := producer.SendTo(m.ctx, p, r)
		require.NoError(m.t, err)
		offsets[pending] = l.end
		l.add(r)
		overwrite(r)
	}
	require.NoError(m.t, producer.Close())
	for pending, offset := range offsets {
		at, err := pending.Wait(canceledContext())
		require.NoError(m.t, err)
		require.Equal(m.t, offset, at.Offset)
	}
}

// sendConcurrently checks that the offsets of competing producers are true.
func (m *model) sendConcurrently() {
	p, l := m.partition()
	sent := map[*stream.Pending]record.Record{}
	var producers []*stream.Producer
	for range 3 {
		producer, err := m.Producer(m.ctx, m.name, stream.ProducerOptions{Linger: time.Hour})
		require.NoError(m.t, err)
		producers = append(producers, producer)
		for _, r := range m.records(30) {
			pending, err := producer.SendTo(m.ctx, p, r)
			require.NoError(m.t, err)
			sent[pending] = r
		}
	}

	var writers sync.WaitGroup
	for _, producer := range producers {
		writers.Go(func() { m.expect("Producer.Close", nil, producer.Close()) })
	}
	writers.Wait()

	stored := map[int64]record.Record{}
	for pending, r := range sent {
		at, err := pending.Wait(m.ctx)
		require.NoError(m.t, err)
		require.True(m.t, at.Timestamp.Equal(r.Timestamp), "Appended.Timestamp")
		stored[at.Offset] = r
	}
	for range sent {
		r, ok := stored[l.end]
		require.True(m.t, ok, "no send reported offset %d", l.end)
		l.add(r)
	}
}

// appendConcurrently checks that batches stay whole. On Kafka, only those of one record do.
func (m *model) appendConcurrently() {
	p, l := m.partition()
	var batches sync.Map
	var writers sync.WaitGroup
	for range 3 {
		records := m.records(50)
		if m.kafka {
			records = records[:1]
		}
		writers.Go(func() {
			at, err := m.handle.AppendTo(m.ctx, p, records...)
			m.expect("concurrent AppendTo", nil, err)
			batches.Store(at.Offset, records)
		})
	}
	writers.Wait()
	for range 3 {
		records, ok := batches.Load(l.end)
		require.True(m.t, ok, "concurrent batches overlap")
		l.add(records.([]record.Record)...)
	}
}

func (m *model) transact() { m.transactWith(nil, func() {}) }

// transactWith calls fetch, and then runs a transaction. It reports whether that has committed.
func (m *model) transactWith(reads stream.Reader, fetch func()) bool {
	producer, err := m.TransactionalProducer(m.ctx, m.name, stream.TransactionOptions{Reads: reads})
	require.NoError(m.t, err)
	defer producer.Close()
	fetch()

	key := fmt.Append(nil, m.Int())
	l := m.logs[topic.Murmur2.Partition(key, len(m.logs))]
	records := m.records(2)
	large := m.IntN(8) == 0
	outcome := pick(m, nil, nil, io.EOF)
	for i := range records {
		records[i].Key = key
		if large { // the second record sends the first
			records[i].Value = make([]byte, 260<<10)
		}
	}
	committed := m.change("Transact", outcome, func(ctx context.Context) error {
		return producer.Transact(ctx, func(tx *stream.Transaction) error {
			return errors.Join(tx.Append(ctx, m.name, records...), outcome)
		})
	})
	if committed {
		l.add(records...)
		l.end++
	} else if large && outcome != nil {
		l.end += 2
	}
	return committed
}

func (m *model) scan() {
	p, l := m.partition()
	from := pick(m, m.offset(l), m.offset(l), l.end+1)
	limit := pick(m, 1, math.MaxInt)
	want := l.from(from)
	var wantErr error
	if from < l.start || from > l.end {
		want = nil
		wantErr = failure.OutOfRange
	}
	var r record.Record
	var err error
	for r, err = range m.handle.Records(m.ctx, p, from) {
		if err == nil {
			want = m.next(want, r)
			limit--
			if limit == 0 {
				return
			}
		}
	}
	m.expect("Records", wantErr, err)
	require.Empty(m.t, want)
}

func (m *model) follow() {
	ctx, cancel := context.WithCancel(m.ctx)
	defer cancel()
	var want [][]record.Record
	for _, l := range m.logs {
		want = append(want, l.from(0))
	}
	for d, err := range m.handle.Follow(ctx, cancel) {
		require.NoError(m.t, err)
		want[d.Partition] = m.next(want[d.Partition], d.Record)
	}
	require.NoError(m.t, m.ctx.Err(), "Follow never caught up")
	require.Empty(m.t, slices.Concat(want...))
}

func (m *model) consume() {
	p, l := m.partition()
	c, err := m.Consumer(m.ctx, stream.ConsumerOptions{
		ID: m.name, Topic: m.name, Partition: p, Reset: stream.ResetToEarliest,
	})
	require.NoError(m.t, err)
	want := l.from(m.commits[p])
	for range 8 {
		switch m.IntN(7) {
		case 0:
			offset := m.offset(l)
			require.NoError(m.t, c.SeekTo(offset))
			want = l.from(offset)
		case 1:
			at := pick(m, m.time(), m.time(), time.Time{}, time.Unix(1<<37, 0))
			require.NoError(m.t, c.SeekToTime(m.ctx, at))
			want = l.from(c.Position()) // an aborted record or a marker may match first
			for _, r := range l.from(0) {
				skipped := r.Offset < c.Position() && !r.Timestamp.Before(at)
				require.False(m.t, skipped, "SeekToTime skips %v", r)
			}
		case 2:
			if c.Position() < m.commits[p] {
				m.expect("Commit", failure.Regression, c.Commit(m.ctx))
			} else {
				require.NoError(m.t, c.Commit(m.ctx))
				m.commits[p] = c.Position()
			}
		case 3:
			want = m.seekAndTransact(c, p)
		default:
			limit := pick(m, 0, 1, 7, math.MaxInt)
			got, err := c.Fetch(m.ctx, limit)
			require.NoError(m.t, err)
			require.Equal(m.t, min(limit, len(want)), len(got), "records fetched")
			for _, r := range got {
				want = m.next(want, r)
			}
		}
		require.Equal(m.t, len(want), len(l.from(c.Position())), "Position")
	}
}

// seekAndTransact reads from a random offset to the end, for a transaction. It returns the records
// that the consumer should return next.
func (m *model) seekAndTransact(c *stream.Consumer, p int) []record.Record {
	l := m.logs[p]
	from := max(l.start, m.offset(l))
	want := l.from(from)
	if len(want) == 0 {
		return l.from(c.Position())
	}

	end := l.end
	committed := m.transactWith(c, func() {
		require.NoError(m.t, c.SeekTo(from))
		got, err := c.Fetch(m.ctx, math.MaxInt)
		require.NoError(m.t, err)
		for _, r := range got {
			want = m.next(want, r)
		}
		require.Empty(m.t, want)
	})
	if committed {
		m.commits[p] = end
		from = end
	}
	m.checkOffsets()
	return l.from(from)
}

func (m *model) consumeInGroup() {
	member, err := m.JoinGroup(m.ctx, m.name, stream.MemberOptions{
		Topics: []string{m.name}, Reset: stream.ResetToEarliest,
	})
	require.NoError(m.t, err)
	defer member.Close()
	require.NoError(m.t, member.Commit(m.ctx))
	for p, l := range m.logs {
		m.commits[p] = max(m.commits[p], l.start)
	}

	next := maps.Clone(m.commits)
	for range 4 {
		if m.IntN(2) == 0 {
			next = m.fetchAll(member, next)
			require.NoError(m.t, member.Commit(m.ctx))
			m.commits = maps.Clone(next)
			m.append()
		} else {
			next = m.seekAndTransactInGroup(member)
		}
		m.checkOffsets()
	}
}

// seekAndTransactInGroup returns the offsets at which the member should continue.
func (m *model) seekAndTransactInGroup(member *stream.Member) map[int]int64 {
	m.append()
	from := maps.Clone(m.commits) // where a new producer rewinds to
	var to map[int]int64
	committed := m.transactWith(member, func() {
		for p, l := range m.logs {
			offset := max(l.start, m.offset(l))
			if len(l.from(max(offset, from[p]))) > 0 { // the commit must not move backward
				require.NoError(m.t, member.Seek(m.id(p), offset))
				from[p] = offset
			}
		}
		to = m.fetchAll(member, from)
	})
	if !committed {
		return from
	}
	m.commits = maps.Clone(to)
	return to
}

// fetchAll reads every partition to its end, because their order is not reproducible. It returns
// the offsets that it reached.
func (m *model) fetchAll(member *stream.Member, from map[int]int64) map[int]int64 {
	next := maps.Clone(from)
	limit := pick(m, 1, 7, math.MaxInt)
	for p, l := range m.logs {
		for len(l.from(next[p])) > 0 {
			got, err := member.Fetch(m.ctx, limit)
			require.NoError(m.t, err)

			want := m.logs[got[0].Partition].from(next[got[0].Partition])
			for _, d := range got {
				want = m.next(want, d.Record)
				next[d.Partition] = d.Offset + 1
			}
		}
	}
	return next
}

func (m *model) setOffsets() {
	p, l := m.partition()
	offset := pick(m, m.offset(l), m.offset(l), -1, l.end+1)
	var want error
	if offset < 0 || offset > l.end {
		want = failure.BadRequest
	}
	offsets := map[stream.Partition]int64{m.id(p): offset}
	set := func(ctx context.Context) error { return m.SetOffsets(ctx, m.name, offsets) }
	if m.change("SetOffsets", want, set) {
		m.commits[p] = offset
	}
}

func (m *model) deleteRecords() {
	p, l := m.partition()
	below := pick(m, m.offset(l), -1)
	trim := func(ctx context.Context) error { return errOf(m.DeleteRecords(ctx, m.name, p, below)) }
	if m.change("DeleteRecords", nil, trim) {
		l.start = max(l.start, below)
	}
}
