package disk_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/vfs"
)

// journalModel runs random appends, flushes, truncations, renames and removals, and tracks the state that must survive
// a crash.
type journalModel struct {
	t         *testing.T
	disk      *vfs.Mem
	fsys      *vfs.Journal
	flush     vfs.Flusher
	rng       *rand.Rand
	files     map[string]*modelFile
	created   int
	currentOp string
}

// modelFile is the expected state of one file.
type modelFile struct {
	file         vfs.File
	fill         byte  // the test fills the whole file with this byte
	durable      int64 // bytes acknowledged as durable
	size         int64 // bytes written
	truncatingTo int64 // target of a truncation in progress, or -1
	mayBeMissing bool  // a creation or removal is in progress
	failed       bool  // an I/O error occurred, so the file must be reopened
}

var journalOptions = vfs.JournalOptions{PartBytes: 2048, Go: func(f func()) { f() }}

func newJournalModel(t *testing.T, seed uint64) *journalModel {
	s := &journalModel{t: t, rng: rand.New(rand.NewPCG(seed, 1)), files: map[string]*modelFile{}}
	s.disk, s.fsys, s.flush = openJournal(t, journalOptions)
	require.NoError(t, s.disk.MkdirAll("data/a"))
	require.NoError(t, s.disk.MkdirAll("data/b"))
	return s
}

// openJournal returns a new disk, a journal for its data directory, and the journal's flusher.
func openJournal(t *testing.T, opt vfs.JournalOptions) (*vfs.Mem, *vfs.Journal, vfs.Flusher) {
	disk := vfs.NewMem()
	disk.Flushes, disk.BlockSize = true, 64
	require.NoError(t, disk.MkdirAll("data"))
	j, err := vfs.OpenJournal(disk, "data", opt)
	require.NoError(t, err)
	flusher, err := vfs.OpenFlusher(j, "data")
	require.NoError(t, err)
	return disk, j, flusher
}

// check replays the journal on a crashed disk and compares the files with the model.
func (s *journalModel) check(disk *vfs.Mem) error {
	if err := vfs.ReplayJournal(disk, "data"); err != nil {
		return err
	}
	// Check again after a second power failure, because the replayed writes must be durable too.
	for _, again := range []*vfs.Mem{disk, disk.LosePower()} {
		for name, m := range s.files {
			data, err := vfs.ReadFile(again, name, 1<<20)
			if errors.Is(err, fs.ErrNotExist) && m.mayBeMissing {
				continue
			}
			if err != nil {
				return err
			}
			minBytes, maxBytes := m.durable, m.size
			if m.truncatingTo >= 0 {
				minBytes = min(minBytes, m.truncatingTo)
			}
			if int64(len(data)) < minBytes {
				return fmt.Errorf("%s has %d bytes, %d were durable", name, len(data), minBytes)
			}
			for i, b := range data {
				if b != m.fill && (b != 0 || int64(i) < minBytes) || b != 0 && int64(i) >= maxBytes {
					return fmt.Errorf("%s has %d at byte %d; it was filled with %d up to %d, %d of them durable", name, b, i, m.fill, maxBytes, minBytes)
				}
			}
		}
		for _, part := range []string{"data/appends-0.journal", "data/appends-1.journal"} {
			if _, err := again.OpenRead(part); !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("%s was not removed: %v", part, err)
			}
		}
	}
	return nil
}

func (s *journalModel) names() []string {
	var all []string
	for name := range s.files {
		all = append(all, name)
	}
	slices.Sort(all)
	return all
}

// step runs one random operation and returns any I/O error.
func (s *journalModel) step() error {
	names := s.names()
	if len(names) < 3 {
		return s.create()
	}
	name := names[s.rng.IntN(len(names))]
	m := s.files[name]
	if m.failed {
		s.currentOp = "reopen " + name
		return s.reopen(name, m)
	}
	switch s.rng.IntN(12) {
	case 0:
		s.currentOp = "truncate " + name
		return s.truncateRandomly(m)
	case 1:
		s.currentOp = "remove " + name
		m.mayBeMissing = true
		if err := s.fsys.Remove(name); err != nil {
			return err
		}
		if s.rng.IntN(2) == 0 {
			_ = m.file.Close()
		}
		if err := s.fsys.SyncDir(filepath.Dir(name)); err != nil {
			return err
		}
		delete(s.files, name)
		return nil
	case 2:
		s.currentOp = "sync " + name
		if err := m.file.Sync(); err != nil {
			return err
		}
		m.durable = m.size
		return nil
	case 3:
		s.currentOp = "replace " + name
		return s.replace(name, m)
	default:
		s.currentOp = "append and flush"
		return s.appendTo(names)
	}
}

func (s *journalModel) create() error {
	name := fmt.Sprintf("data/%c/%d", 'a'+rune(s.rng.IntN(2)), s.rng.IntN(4))
	if s.files[name] != nil {
		return nil
	}
	s.currentOp = "create " + name
	s.created++
	m := &modelFile{fill: byte(1 + s.created%250), truncatingTo: -1, mayBeMissing: true}
	s.files[name] = m
	f, err := s.fsys.Create(name)
	if err != nil {
		return err
	}
	m.file = f
	if err := s.fsys.SyncDir(filepath.Dir(name)); err != nil {
		return err
	}
	m.mayBeMissing = false
	return nil
}

func (s *journalModel) appendTo(names []string) error {
	var files []vfs.File
	var changed []*modelFile
	for _, name := range names {
		m := s.files[name]
		if m.failed || s.rng.IntN(3) == 0 {
			continue
		}
		n := 1 + s.rng.IntN(90)
		at := m.size
		m.size += int64(n)
		if _, err := m.file.WriteAt(bytes.Repeat([]byte{m.fill}, n), at); err != nil {
			m.failed = true
			continue
		}
		files, changed = append(files, m.file), append(changed, m)
	}
	if s.flush.Flush(files) == nil {
		for _, m := range changed {
			m.durable = m.size
		}
		return nil
	}
	for i, m := range changed { // the flush failed, so fall back to one fsync per file
		if err := files[i].Sync(); err != nil {
			m.failed = true
			continue
		}
		m.durable = m.size
	}
	return nil
}

// reopen reopens a failed file and truncates it to its durable size.
func (s *journalModel) reopen(name string, m *modelFile) error {
	if m.mayBeMissing || m.truncatingTo >= 0 {
		return nil
	}
	_ = m.file.Close()
	f, err := s.fsys.Open(name)
	if err != nil {
		return err
	}
	m.file = f
	if err := s.truncateTo(m, m.durable); err != nil {
		return err
	}
	m.failed = false
	return nil
}

func (s *journalModel) truncateRandomly(m *modelFile) error {
	return s.truncateTo(m, s.rng.Int64N(m.size+1))
}

func (s *journalModel) truncateTo(m *modelFile, to int64) error {
	m.truncatingTo = to
	if err := m.file.Truncate(to); err != nil {
		return err
	}
	if err := m.file.Sync(); err != nil {
		return err
	}
	m.size, m.durable, m.truncatingTo = to, to, -1
	return nil
}

// replace renames a new file over the old one, as compaction does.
func (s *journalModel) replace(name string, m *modelFile) error {
	s.created++
	next := &modelFile{fill: m.fill, truncatingTo: -1, size: 50}
	if err := vfs.WriteNew(s.fsys, name+vfs.TempSuffix, bytes.Repeat([]byte{m.fill}, 50)); err != nil {
		return err
	}
	m.truncatingTo = min(m.size, 50)
	m.size = max(m.size, 50)
	if err := s.fsys.Rename(name+vfs.TempSuffix, name); err != nil {
		return err
	}
	if err := s.fsys.SyncDir(filepath.Dir(name)); err != nil {
		return err
	}
	_ = m.file.Close()
	var err error
	next.durable = 50
	s.files[name] = next
	next.file, err = s.fsys.Open(name)
	return err
}

// After a power failure at any operation, replay restores all flushed data and does not resurrect truncated or removed
// data.
func TestJournalCrashRecovery(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	points, states := 0, 0
	for seed := range uint64(12) {
		s := newJournalModel(t, seed)
		s.disk.After = func(op vfs.Op) {
			points++
			for c := range s.disk.Crashes(3, s.rng) {
				states++
				if err := s.check(c.FS); err != nil && !t.Failed() {
					t.Errorf("seed %d, %s, after %s (on disk: %s): %v", seed, s.currentOp, op, c.What, err)
				}
			}
		}
		for range 60 {
			require.NoError(t, s.step())
			if t.Failed() {
				return
			}
		}
		require.NoError(t, s.fsys.Close())
		s.disk.After = nil
		for _, m := range s.files {
			m.durable = m.size // closing the journal fsyncs every file
		}
		require.NoError(t, s.check(s.disk.LosePower()))
	}
	t.Logf("%d operations, %d states", points, states)
}

// A deleted file's data is still in an old journal file. A crash while that journal file is being overwritten must not
// bring the data back.
func TestCrashWhileAPartIsReused(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	disk, j, flusher := openJournal(t, vfs.JournalOptions{PartBytes: 1024, Go: func(f func()) { f() }})
	write := func(f vfs.File, at int64, data string) {
		_, err := f.WriteAt([]byte(data), at)
		require.NoError(t, err)
	}
	create := func(name string) vfs.File {
		f, err := j.Create(name)
		require.NoError(t, err)
		require.NoError(t, j.SyncDir("data"))
		return f
	}
	f := create("data/f")
	write(f, 0, "the old one")
	require.NoError(t, flusher.Flush([]vfs.File{f}))
	require.NoError(t, f.Close())
	require.NoError(t, j.Remove("data/f"))
	f = create("data/f")
	write(f, 0, "the new one")
	require.NoError(t, f.Sync())

	disk.After = func(op vfs.Op) {
		for c := range disk.Crashes(0, nil) {
			require.NoError(t, vfs.ReplayJournal(c.FS, "data"))
			got, err := vfs.ReadFile(c.FS, "data/f", 100)
			require.NoError(t, err)
			require.Equal(t, "the new one", string(got), "after %s (on disk: %s)", op, c.What)
		}
	}
	g := create("data/g")
	for i := range int64(20) { // enough to switch between the two journal files twice
		write(g, i*150, string(bytes.Repeat([]byte{'g'}, 150)))
		require.NoError(t, flusher.Flush([]vfs.File{g}))
	}
	disk.After = nil
	require.NoError(t, j.Close())
}

// A checkpoint succeeds even if the file's owner closes it concurrently.
func TestFileClosedDuringCheckpoint(t *testing.T) {
	var later []func()
	disk, j, flusher := openJournal(t, vfs.JournalOptions{
		PartBytes: 1024, Go: func(f func()) { later = append(later, f) },
		Warn: func(err error) { t.Error(err) },
	})
	f, err := j.Create("data/f")
	require.NoError(t, err)
	require.NoError(t, j.SyncDir("data"))
	for i := int64(0); len(later) == 0; i++ {
		_, err := f.WriteAt(make([]byte, 100), i*100)
		require.NoError(t, err)
		require.NoError(t, flusher.Flush([]vfs.File{f}))
	}
	closed := false
	disk.After = func(op vfs.Op) {
		if op.Kind == vfs.OpSync && !closed { // close the file in the middle of the checkpoint, right after its first sync
			closed = true
			require.NoError(t, f.Close())
		}
	}
	later[0]()
	disk.After = nil
	require.True(t, closed)
	require.NoError(t, j.Close())
}

// If a range is overwritten before the flush, the journal holds the latest data.
func TestFlushAfterOverwrite(t *testing.T) {
	disk, j, flusher := openJournal(t, vfs.JournalOptions{PartBytes: 10_000})
	f, err := j.Create("data/f")
	require.NoError(t, err)
	require.NoError(t, j.SyncDir("data"))
	for _, w := range []struct {
		at   int64
		what string
	}{{0, "it was so"}, {3, "is "}, {9, "!"}} {
		_, err = f.WriteAt([]byte(w.what), w.at)
		require.NoError(t, err)
	}
	require.NoError(t, flusher.Flush([]vfs.File{f}))
	crashed := disk.LosePower()
	require.NoError(t, vfs.ReplayJournal(crashed, "data"))
	got, err := vfs.ReadFile(crashed, "data/f", 100)
	require.NoError(t, err)
	assert.Equal(t, "it is  so!", string(got))
	require.NoError(t, j.Close())
}

// Each disk operation fails in turn while the workload continues. All flushed data survives a crash, even if the
// failure disabled the journal.
func TestJournalIOErrors(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	for _, fault := range []error{syscall.EIO, syscall.ENOSPC, &vfs.ShortWrite{N: 30, Err: syscall.ENOSPC}} {
		for k := 5; k < 250; k++ {
			s := newJournalModel(t, uint64(k%5))
			s.disk.Inject(vfs.FailNth(k, fault))
			var first error
			for range 50 {
				before := s.currentOp
				if err := s.step(); err != nil {
					first = errors.Join(first, fmt.Errorf("%s (after %s): %w", s.currentOp, before, err))
					// If the error interrupted a truncation, creation or removal, the file's state is unknown, so mark it as failed.
					for _, m := range s.files {
						m.failed = m.failed || m.truncatingTo >= 0 || m.mayBeMissing
					}
				}
			}
			for _, disk := range []*vfs.Mem{s.disk.Kill(), s.disk.LosePower()} {
				require.NoError(t, s.check(disk), "%v at operation %d: %v", fault, k, first)
			}
		}
	}
}

// A journal that was disabled but could not be removed is still replayed after a crash. Until it is gone, its files
// must not be changed in a way that the replay would undo.
func TestDisabledJournalThatCannotBeRemoved(t *testing.T) {
	changes := map[string]func(*vfs.Journal, vfs.File) error{
		"overwrite": func(_ *vfs.Journal, f vfs.File) error { _, err := f.WriteAt([]byte("new"), 0); return err },
		"truncate":  func(_ *vfs.Journal, f vfs.File) error { return f.Truncate(1) },
		"remove":    func(j *vfs.Journal, _ vfs.File) error { return j.Remove("data/f") },
		"rename":    func(j *vfs.Journal, _ vfs.File) error { return j.Rename("data/f", "data/g") },
	}
	for name, change := range changes {
		for _, failing := range []vfs.OpKind{vfs.OpRemove, vfs.OpSyncDir} {
			t.Run(fmt.Sprint(name, "/", failing), func(t *testing.T) {
				var warning error
				disk, j, flusher := openJournal(t, vfs.JournalOptions{PartBytes: 10_000, Warn: func(err error) { warning = err }})
				f, err := j.Create("data/f")
				require.NoError(t, err)
				require.NoError(t, j.SyncDir("data"))
				write := func(at int64, data string) error {
					_, err := f.WriteAt([]byte(data), at)
					require.NoError(t, err)
					return flusher.Flush([]vfs.File{f})
				}
				require.NoError(t, write(0, "old"))
				disk.Before = func(op vfs.Op) error {
					if op.Kind == failing && op.Name != "data/f" || op.Kind == vfs.OpWrite && filepath.Ext(op.Name) == ".journal" {
						return syscall.EIO
					}
					return nil
				}
				require.ErrorIs(t, write(3, "er"), syscall.EIO)
				require.ErrorContains(t, warning, "is disabled")
				require.ErrorIs(t, change(j, f), syscall.EIO)
				require.NoError(t, write(5, "!"), "appends bypass the journal")

				disk.Before = nil
				require.NoError(t, change(j, f), "the change needs no restart once the disk works")
				if name != "remove" {
					require.NoError(t, f.Sync())
				}
				require.NoError(t, j.SyncDir("data"))
				want, wantErr := vfs.ReadFile(disk, "data/f", 100)
				for _, crashed := range []*vfs.Mem{disk.Kill(), disk.LosePower()} {
					require.NoError(t, vfs.ReplayJournal(crashed, "data"))
					got, err := vfs.ReadFile(crashed, "data/f", 100)
					assert.Equal(t, wantErr, err)
					assert.Equal(t, string(want), string(got))
				}
				require.NoError(t, j.Close())
			})
		}
	}
}

// After a writeback error, only the journal has a file's writes. The error is reported once, and a later syncfs
// succeeds without writing them again, so that syncfs must not allow the journal to be removed.
func TestSyncfsAfterAWritebackErrorKeepsTheJournal(t *testing.T) {
	for _, firstSeenBy := range []string{"fsync", "syncfs", "coalesced fsync"} {
		t.Run(firstSeenBy, func(t *testing.T) {
			disk, j, flusher := openJournal(t, vfs.JournalOptions{PartBytes: 10_000, MostFiles: 1})
			create := func(name string) vfs.File {
				f, err := j.Create(name)
				require.NoError(t, err)
				require.NoError(t, j.SyncDir("data"))
				_, err = f.WriteAt([]byte("acknowledged"), 0)
				require.NoError(t, err)
				return f
			}
			f, g := create("data/f"), create("data/g")
			require.NoError(t, flusher.Flush([]vfs.File{f}))
			disk.Inject(vfs.FailNth(disk.Ops()+1, syscall.EIO))
			// Flushing g exceeds MostFiles, so it calls syncfs and covers f too.
			switch firstSeenBy {
			case "fsync":
				require.ErrorIs(t, f.Sync(), syscall.EIO)
				require.NoError(t, flusher.Flush([]vfs.File{g}))
			case "syncfs":
				require.ErrorIs(t, flusher.Flush([]vfs.File{f, g}), syscall.EIO)
				assert.ErrorIs(t, flusher.Flush([]vfs.File{f, g}), errors.ErrUnsupported)
			case "coalesced fsync":
				j.Begin()
				require.ErrorIs(t, g.Sync(), syscall.EIO)
				// The same error hit f, but only f's own fsync can still report it.
				disk.Inject(func(op vfs.Op) error {
					if op.Name == "data/f" {
						return syscall.EIO
					}
					return nil
				})
				assert.ErrorIs(t, f.Sync(), syscall.EIO)
				disk.Inject(nil)
				j.End()
			}
			assert.ErrorIs(t, j.Close(), syscall.EIO)

			crashed := disk.LosePower()
			require.NoError(t, vfs.ReplayJournal(crashed, "data"))
			got, err := vfs.ReadFile(crashed, "data/f", 100)
			require.NoError(t, err)
			assert.Equal(t, "acknowledged", string(got))
		})
	}
}

// Replaying arbitrary bytes neither panics nor writes outside the journal's directory.
func FuzzReplayJournal(f *testing.F) {
	for seed := range uint64(3) {
		s := newJournalModel(&testing.T{}, seed)
		for range 20 {
			_ = s.step()
		}
		if part, err := vfs.ReadFile(s.disk, "data/appends-0.journal", 1<<20); err == nil {
			f.Add(part)
		}
	}
	f.Fuzz(func(t *testing.T, part []byte) {
		disk := vfs.NewMem()
		require.NoError(t, disk.MkdirAll("data/a"))
		require.NoError(t, vfs.WriteNew(disk, "data/a/1", []byte("there")))
		require.NoError(t, vfs.WriteNew(disk, "outside", []byte("there")))
		require.NoError(t, vfs.WriteNew(disk, "data/appends-0.journal", part))
		_ = vfs.ReplayJournal(disk, "data")
		got, err := vfs.ReadFile(disk, "outside", 100)
		require.NoError(t, err)
		assert.Equal(t, "there", string(got))
	})
}

// An fsync does not cover a write that races with it, so the next flush must.
func TestWriteDuringSyncIsFlushed(t *testing.T) {
	disk, j, flusher := openJournal(t, journalOptions)
	f, err := j.Create("data/f")
	require.NoError(t, err)
	require.NoError(t, j.SyncDir("data"))
	disk.After = func(vfs.Op) {
		disk.After = nil
		_, err := f.WriteAt([]byte("acknowledged"), 0)
		require.NoError(t, err)
	}
	require.NoError(t, f.Sync())
	require.NoError(t, flusher.Flush([]vfs.File{f}))
	crashed := disk.LosePower()
	require.NoError(t, vfs.ReplayJournal(crashed, "data"))
	got, err := vfs.ReadFile(crashed, "data/f", 100)
	require.NoError(t, err)
	assert.Equal(t, "acknowledged", string(got))
}
