package commitlog_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// logSet is a set of logs that share group commits, on a simulated disk that can flush many files at once.
type logSet struct {
	disk      *vfs.Mem
	names     []string
	logs      []*commitlog.Log
	acked     []int // acknowledged records per log
	submitted []int
}

var logSetOptions = commitlog.Options{SegmentBytes: 500, CheckpointBytes: 300, IndexBytes: 100}

func openLogSet(t *testing.T, journal bool) *logSet {
	t.Helper()
	s := &logSet{disk: vfs.NewMem(), names: []string{"data/a", "data/b", "data/c", "data/d"}}
	s.disk.Flushes, s.disk.BlockSize = true, 64
	opt := logSetOptions
	opt.FS, opt.Committer, opt.Now = s.disk, commitlog.NewCommitter(), tickingClock()
	if journal {
		require.NoError(t, s.disk.MkdirAll("data"))
		j, err := vfs.OpenJournal(s.disk, "data", vfs.JournalOptions{PartBytes: 3000, Go: func(f func()) { f() }})
		require.NoError(t, err)
		opt.FS = j
	}
	for _, name := range s.names {
		l, err := commitlog.Open(name, opt)
		require.NoError(t, err)
		s.logs = append(s.logs, l)
	}
	s.acked, s.submitted = make([]int, len(s.names)), make([]int, len(s.names))
	return s
}

// commitRound appends one record to each log in a single group commit and returns each log's error.
func (s *logSet) commitRound(t *testing.T) []error {
	t.Helper()
	pending, errs := make([]commitlog.Pending, len(s.logs)), make([]error, len(s.logs))
	for i, l := range s.logs {
		b, err := commitlog.NewBatch(l.Format(), []record.Record{{Value: value(s.submitted[i])}}, record.Encoding{Timestamp: tickingClock()()}, commitlog.Limits{})
		require.NoError(t, err)
		s.submitted[i]++
		if pending[i], errs[i] = l.Begin(b); errs[i] != nil {
			s.submitted[i]--
		}
	}
	for i := range s.logs {
		if errs[i] == nil {
			if _, errs[i] = pending[i].Wait(); errs[i] == nil {
				s.acked[i]++
			}
		}
	}
	return errs
}

// check recovers a crashed disk and verifies all acknowledged records.
func (s *logSet) check(disk *vfs.Mem) error {
	if err := vfs.ReplayJournal(disk, "data"); err != nil {
		return err
	}
	for i, name := range s.names {
		opt := logSetOptions
		opt.FS, opt.Now = disk, tickingClock()
		l, err := commitlog.Open(name, opt)
		if err != nil {
			return fmt.Errorf("opening %s: %w", name, err)
		}
		if end := int(l.EndOffset()); end < s.acked[i] || end > s.submitted[i] {
			return fmt.Errorf("%s ends at %d; %d were acknowledged and %d submitted", name, end, s.acked[i], s.submitted[i])
		}
		n := 0
		for r, err := range l.Records(0) {
			if err != nil || string(r.Value) != string(value(n)) {
				return fmt.Errorf("%s reads %q at %d: %v", name, r.Value, n, err)
			}
			n++
		}
		if err := l.Close(); err != nil {
			return err
		}
	}
	return nil
}

// When one flush makes several logs durable, a power failure after any disk operation loses no acknowledged record.
func TestCrashDuringSharedFlush(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	for _, journal := range []bool{false, true} {
		t.Run(fmt.Sprintf("journal=%v", journal), func(t *testing.T) {
			// Use synctest's fake clock, so that the shared flush takes no time. A slow flush would make the logs switch to
			// per-file fsyncs.
			synctest.Test(t, func(t *testing.T) { testCrashDuringSharedFlush(t, journal) })
		})
	}
}

func testCrashDuringSharedFlush(t *testing.T, journal bool) {
	s := openLogSet(t, journal)
	limit := 2
	if enumerateAll {
		limit = 60
	}
	rng := rand.New(rand.NewPCG(11, 1))
	flushes, states := 0, 0
	// Run a warm-up commit. Before it tries syncfs, the committer uses per-file fsyncs once to measure their cost.
	require.Equal(t, make([]error, 4), s.commitRound(t))
	s.disk.After = func(op vfs.Op) {
		if op.Kind == vfs.OpSync && filepath.Dir(op.Name) == "data" {
			flushes++
		}
		for c := range s.disk.Crashes(limit, rng) {
			states++
			if err := s.check(c.FS); err != nil && !t.Failed() {
				t.Errorf("after %s (on disk: %s): %v", op, c.What, err)
			}
		}
	}
	for range 19 {
		for i, err := range s.commitRound(t) {
			require.NoError(t, err, s.names[i])
		}
	}
	assert.Positive(t, flushes, "no shared flush happened")
	s.disk.After = nil
	for _, l := range s.logs {
		require.NoError(t, l.Close())
	}
	require.NoError(t, s.check(s.disk.Kill()))
	t.Logf("%d flushes, %d states", flushes, states)
}

// If a flush of several logs fails, only the log that lost a write rejects further appends.
func TestFailedFlushPoisonsOneLog(t *testing.T) {
	synctest.Test(t, testFailedFlush)
}

func testFailedFlush(t *testing.T) {
	s := openLogSet(t, false)
	// Run a warm-up commit. Before it tries syncfs, the committer uses per-file fsyncs once to measure their cost.
	require.Equal(t, make([]error, 4), s.commitRound(t))
	failed := false
	s.disk.Inject(func(op vfs.Op) error {
		if op.Kind == vfs.OpSync && filepath.Dir(op.Name) == "data" && !failed {
			failed = true
			return syscall.EIO
		}
		return nil
	})
	bad := 0
	for i, err := range s.commitRound(t) {
		if err != nil {
			var p *commitlog.PoisonedError
			require.ErrorAs(t, err, &p, s.names[i])
			require.ErrorIs(t, err, syscall.EIO)
			bad++
		}
	}
	require.True(t, failed, "no shared flush happened")
	require.Equal(t, 1, bad, "exactly one log must report the error")
	for i, err := range s.commitRound(t) {
		if p := (*commitlog.PoisonedError)(nil); !errors.As(err, &p) {
			require.NoError(t, err, s.names[i])
		}
	}
	require.NoError(t, s.check(s.disk.LosePower()), "no acknowledged record is lost")
}

// Opening a single log after a power failure replays the broker's write-ahead journal first.
func TestStandaloneOpenReplaysJournal(t *testing.T) {
	disk := vfs.NewMem()
	disk.Flushes = true
	main, err := commitlog.Open("data/main", commitlog.Options{FS: disk, Now: tickingClock()})
	require.NoError(t, err)
	j, err := vfs.OpenJournal(disk, "data", vfs.JournalOptions{PartBytes: 100_000})
	require.NoError(t, err)
	s := &logSet{disk: disk, names: []string{"data/logs/a", "data/logs/b", "data/logs/c"}, acked: make([]int, 3), submitted: make([]int, 3)}
	committer := commitlog.NewCommitter()
	for _, name := range s.names {
		l, err := commitlog.Open(name, commitlog.Options{
			FS: j, Now: tickingClock(), SegmentBytes: 10_000, Committer: committer, Guard: "data/main/" + commitlog.LockName,
		})
		require.NoError(t, err)
		s.logs = append(s.logs, l)
	}
	for range 10 {
		require.Equal(t, make([]error, 3), s.commitRound(t))
	}
	crashed := disk.LosePower()
	require.NoError(t, main.Close())
	l, err := commitlog.Open(s.names[1], commitlog.Options{FS: crashed, Now: tickingClock()})
	require.NoError(t, err)
	requireValues(t, l, 0, 10)
	require.NoError(t, l.Close())
}
