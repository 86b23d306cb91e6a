package commitlog_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// The crash enumeration runs a fixed script and simulates power failures after every disk operation. Each resulting
// state is recovered, verified, appended to, crashed and recovered again.
//
//	go test -tags exhaustive -run TestCrashEnumeration ./engine/commitlog   # a sample
//	make crash                                                              # every state

// enumerateAll makes this package's crash and corruption tests try every case instead of a sample.
var enumerateAll = os.Getenv("LOGBOOK_CRASH") == "all"

// everyNth returns a loop step: n to test a sample of cases, or 1 to test them all (LOGBOOK_CRASH=all). When stepping
// through a file, choose n coprime to the field sizes, so that the sample hits every kind of field.
func everyNth(n int) int {
	if enumerateAll {
		return 1
	}
	return n
}

// model is the expected state of the log, including the operation in flight.
type model struct {
	values     map[int64]record.Record // every record passed to Append, by expected offset
	start      int64
	end        int64 // acknowledged log end offset
	appending  int64 // number of records in flight, which may or may not survive
	startTo    int64 // while retention runs, the log start offset may advance up to this offset
	resetTo    int64 // offset passed to a Log.Reset call in progress, or -1
	truncateTo int64 // offset to which the log is being truncated, or -1
	removable  map[int64]bool
	sideFile   string // expected content of an extra file that the test replaces atomically
	sideFileTo string // content being written to the side file; a crash may leave this or the old content
}

func newModel() *model {
	return &model{values: map[int64]record.Record{}, truncateTo: -1, resetTo: -1, removable: map[int64]bool{}}
}

const sideFileName = "log/../note" // a file outside the log directory, used to test that atomic file replacement survives crashes

// check recovers the log on disk and compares it with the model. It then verifies that a new append survives a second
// crash.
func (m *model) check(disk *vfs.Mem, opt commitlog.Options) error {
	opt.FS = disk
	l, err := commitlog.Open("log", opt)
	if err != nil {
		return fmt.Errorf("opening the log: %w", err)
	}
	if err := m.compare(l); err != nil {
		return err
	}
	if err := m.checkSideFile(disk); err != nil {
		return err
	}
	extra := record.Record{Value: []byte("appended after the crash")}
	at, err := l.Append(extra)
	if err != nil {
		return fmt.Errorf("append after the crash: %w", err)
	}
	for _, again := range []*vfs.Mem{disk.Kill(), disk.LosePower()} {
		opt.FS = again
		l, err := commitlog.Open("log", opt)
		if err != nil {
			return fmt.Errorf("after a second crash: opening the log: %w", err)
		}
		rec, err := l.Read(at.BaseOffset)
		if err != nil || !bytes.Equal(rec.Value, extra.Value) {
			return fmt.Errorf("after a second crash: offset %d reads %q, %v", at.BaseOffset, rec.Value, err)
		}
		if l.EndOffset() != at.BaseOffset+1 {
			return fmt.Errorf("after a second crash: the log end offset is %d, want %d", l.EndOffset(), at.BaseOffset+1)
		}
		if err := l.Close(); err != nil {
			return err
		}
	}
	return l.Close()
}

func (m *model) compare(l *commitlog.Log) error {
	start, end := l.StartOffset(), l.EndOffset()
	if m.resetTo >= 0 && start == m.resetTo && end == m.resetTo {
		return l.Verify()
	}
	if start != m.start && start != max(m.start, m.startTo) {
		return fmt.Errorf("the log start offset is %d, want %d or %d", start, m.start, m.startTo)
	}
	if end != m.truncateTo && (end < m.end || end > m.end+m.appending) {
		return fmt.Errorf("log end offset is %d, want %d plus up to %d in flight (or a truncation to %d)", end, m.end, m.appending, m.truncateTo)
	}
	next := start
	for rec, err := range l.Records(start) {
		if err != nil {
			return fmt.Errorf("reading offset %d: %w", next, err)
		}
		for ; next < rec.Offset; next++ {
			if !m.removable[next] {
				return fmt.Errorf("offset %d is missing", next)
			}
		}
		want, ok := m.values[rec.Offset]
		if !ok || !bytes.Equal(want.Key, rec.Key) || !bytes.Equal(want.Value, rec.Value) {
			return fmt.Errorf("offset %d reads key %q, value %q, which was never appended there", rec.Offset, rec.Key, rec.Value)
		}
		next++
	}
	for ; next < end; next++ {
		if !m.removable[next] {
			return fmt.Errorf("offset %d is missing at the end", next)
		}
	}
	return l.Verify()
}

func (m *model) checkSideFile(disk *vfs.Mem) error {
	got, err := vfs.ReadFile(disk, sideFileName, 100)
	if err != nil && m.sideFile == "" {
		return nil
	}
	if string(got) != m.sideFile && string(got) != m.sideFileTo {
		return fmt.Errorf("the metadata file holds %q (%v), want %q or %q", got, err, m.sideFile, m.sideFileTo)
	}
	return nil
}

// scriptRun is the state of one call to runScript.
type scriptRun struct {
	log  *commitlog.Log
	disk *vfs.Mem
	m    *model
	n    int // records generated so far
}

// runScript applies a fixed sequence of log operations until it ends or one fails, keeping the model m up to date.
func runScript(disk *vfs.Mem, opt commitlog.Options, m *model) (*commitlog.Log, error) {
	opt.FS = disk
	l, err := commitlog.Open("log", opt)
	if err != nil {
		return nil, err
	}
	r := &scriptRun{log: l, disk: disk, m: m}
	for _, step := range []func() error{
		r.appends(12), r.writeSideFile(`{"version":1,"offset":12}`),
		r.batch, r.truncate(1), r.appends(2), r.truncate(6), r.appends(6), // truncate within a segment, then across segments
		r.compact, r.appends(2), r.writeSideFile(`{"version":1,"offset":24}`), r.retain,
		l.Close,
	} {
		if err := step(); err != nil {
			return l, err
		}
	}
	if r.log, err = commitlog.Open("log", opt); err != nil {
		return nil, err
	}
	for _, step := range []func() error{r.appends(3), r.epoch(7), r.replicate, r.truncate(2), r.epoch(9), r.appends(1), r.reset(100), r.appends(2)} {
		if err := step(); err != nil {
			return r.log, err
		}
	}
	return r.log, r.log.Close()
}

func (r *scriptRun) record() record.Record {
	rec := record.Record{Value: bytes.Repeat(fmt.Appendf(nil, "%d.", r.n), 1+(r.n*r.n)%23)}
	if r.log.Format() != record.V0 {
		rec.Key = fmt.Appendf(nil, "key %d", r.n%3)
	}
	r.n++
	return rec
}

func (r *scriptRun) append(records ...record.Record) error {
	for i, rec := range records {
		r.m.values[r.m.end+int64(i)] = rec
	}
	r.m.appending = int64(len(records))
	at, err := r.log.Append(records...)
	if err != nil {
		return err
	}
	if at.BaseOffset != r.m.end {
		return fmt.Errorf("append got offset %d, want %d", at.BaseOffset, r.m.end)
	}
	r.m.end, r.m.appending = at.LastOffset+1, 0
	return nil
}

func (r *scriptRun) appends(n int) func() error {
	return func() error {
		for range n {
			if err := r.append(r.record()); err != nil {
				return err
			}
		}
		return nil
	}
}

func (r *scriptRun) batch() error { return r.append(r.record(), r.record(), r.record()) }

func (r *scriptRun) epoch(n int32) func() error {
	return func() error { return r.log.StartEpoch(n) }
}

// replicate appends two frames as a follower, in a later leader epoch.
func (r *scriptRun) replicate() error {
	records := []record.Record{r.record(), r.record()}
	var frames []byte
	for i := range records {
		records[i].Offset = r.m.end + int64(i)
		r.m.values[records[i].Offset] = records[i]
		var err error
		frames, err = r.log.Format().AppendFrames(frames, records[i:i+1], record.Encoding{
			KeepOffsets: true, BaseOffset: records[i].Offset, LastOffset: records[i].Offset, LeaderEpoch: 8, Timestamp: time.Unix(9, 0),
		})
		if err != nil {
			return err
		}
	}
	r.m.appending = 2
	next, err := r.log.AppendReplica(frames, 8)
	if err != nil {
		return err
	}
	if next != r.m.end+2 {
		return fmt.Errorf("a replica's append ended at %d, want %d", next, r.m.end+2)
	}
	r.m.end, r.m.appending = next, 0
	return nil
}

func (r *scriptRun) reset(to int64) func() error {
	return func() error {
		r.m.resetTo = to
		if err := r.log.Reset(to); err != nil {
			return err
		}
		r.m.start, r.m.end, r.m.resetTo = to, to, -1
		return nil
	}
}

func (r *scriptRun) writeSideFile(s string) func() error {
	return func() error {
		r.m.sideFileTo = s
		if err := vfs.WriteFileAtomic(r.disk, sideFileName, []byte(s)); err != nil {
			return err
		}
		r.m.sideFile = s
		return nil
	}
}

func (r *scriptRun) truncate(back int64) func() error {
	return func() error {
		r.m.truncateTo = r.m.end - back
		if r.log.Format() == record.V2 && back == 1 {
			r.m.truncateTo = r.m.end - 3 // truncation removes whole batches, and the last batch has three records
		}
		to, err := r.log.Truncate(r.m.end - back)
		if err != nil {
			return err
		}
		if to != r.m.truncateTo {
			return fmt.Errorf("truncated to %d, want %d", to, r.m.truncateTo)
		}
		r.m.end, r.m.truncateTo = to, -1
		return nil
	}
}

func (r *scriptRun) compact() error {
	if r.log.Format() == record.V0 {
		return nil
	}
	// Compaction may remove any record except the latest one for each key.
	for offset := r.m.start; offset < r.m.end; offset++ {
		r.m.removable[offset] = true
	}
	last := map[string]int64{}
	for offset := r.m.start; offset < r.m.end; offset++ {
		last[string(r.m.values[offset].Key)] = offset
	}
	for _, offset := range last {
		r.m.removable[offset] = false
	}
	c, err := r.log.Compact(time.Hour)
	if err == nil && c.Removed == 0 {
		err = fmt.Errorf("nothing was compacted")
	}
	return err
}

func (r *scriptRun) retain() error {
	r.m.startTo = r.m.end // retention may raise the log start offset as far as the log end offset
	n, err := r.log.Retain(commitlog.Retention{Bytes: 250})
	if err != nil {
		return err
	}
	if n == 0 {
		return fmt.Errorf("retention deleted no segments")
	}
	r.m.start, r.m.startTo = r.log.StartOffset(), 0
	return nil
}

func TestCrashEnumeration(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	limit := 4
	if enumerateAll {
		limit = 0
	}
	states, points := 0, 0
	var counting sync.Mutex
	// The enclosing subtest returns only when its parallel subtests have finished.
	t.Run("all", func(t *testing.T) {
		eachFormat(t, func(t *testing.T, f record.Format) {
			t.Parallel()
			p, s := enumerate(t, f, limit)
			counting.Lock()
			defer counting.Unlock()
			points, states = points+p, states+s
		})
	})
	fmt.Printf("crash enumeration: %d points, %d states, %s\n", points, states, verdict(t))
}

func enumerate(t *testing.T, f record.Format, limit int) (points, states int) {
	opt := commitlog.Options{Format: f, SegmentBytes: 300, CheckpointBytes: 200, IndexBytes: 100, Now: tickingClock()}
	disk := vfs.NewMem()
	disk.BlockSize = 64
	rng := rand.New(rand.NewPCG(7, uint64(f.Version())))
	m := newModel()
	disk.After = func(op vfs.Op) {
		if t.Failed() {
			return
		}
		points++
		for c := range disk.Crashes(limit, rng) {
			states++
			if err := m.checkAnyStart(c.FS, opt); err != nil {
				t.Errorf("violation after %s (acknowledged: %d; on disk: %s): %v", op, m.end, c.What, err)
				return
			}
		}
	}
	_, err := runScript(disk, opt, m)
	require.NoError(t, err)
	return points, states
}

// checkAnyStart recovers the log and compares it with the model, accepting any log start offset that an interrupted
// retention could have set.
func (m *model) checkAnyStart(disk *vfs.Mem, opt commitlog.Options) error {
	if m.startTo == 0 {
		return m.check(disk, opt)
	}
	opt.FS = disk.Kill()
	l, err := commitlog.Open("log", opt)
	if err != nil {
		return fmt.Errorf("opening the log: %w", err)
	}
	start := l.StartOffset()
	if err := l.Close(); err != nil {
		return err
	}
	if start < m.start || start > m.startTo {
		return fmt.Errorf("retention left the start at %d", start)
	}
	exact := *m
	exact.startTo = start
	return exact.check(disk, opt)
}

// comparePoisoned checks a log that is still open after an I/O error. Unacknowledged records must not be visible.
func (m *model) comparePoisoned(l *commitlog.Log) error {
	exact := *m
	exact.appending = 0
	if start := l.StartOffset(); start >= m.start && start <= m.startTo {
		exact.startTo = start
	}
	return exact.compare(l)
}

func verdict(t *testing.T) string {
	if t.Failed() {
		return "VIOLATIONS"
	}
	return "0 violations"
}
