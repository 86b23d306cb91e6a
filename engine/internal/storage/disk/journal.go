package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// Journal wraps a file system with a write-ahead log, so that one fsync can make writes to many data files durable. A
// flush copies the files' unsynced writes into one journal record and fsyncs only the journal. After a crash,
// OpenJournal replays the records into the data files. File.Sync bypasses the journal. See also "Durability" in
// package commitlog.
//
// The journal alternates between two files, called parts: appends-0.journal and appends-1.journal. When a part is
// full, writing moves to the other. A background checkpoint then fsyncs the data files, so that the full part can be
// reused. The parts are created by the first flush and removed by Close or by replay. While they are needed, the file
// journal-state says so, and replay fails if one is missing.
//
// Replay must not undo a later overwrite, truncation, rename or removal. Before such a change, the journal fsyncs the
// data file and writes a revoke entry, which tells replay to skip that file's earlier entries.
//
// Lock order: writeMu, mu, trackedFile.mu.
type Journal struct {
	FS
	dir               string
	flusher           Flusher // makes data files durable directly, without the journal
	checkpointFlusher Flusher // a separate syncfs descriptor for checkpoints, because the kernel reports an I/O error only once per descriptor
	opt               JournalOptions

	batcher syncBatcher

	mu      sync.Mutex
	tracked map[string]*trackedFile // files that are open, have journal entries or failed an fsync, keyed by path

	writeMu        sync.Mutex            // serializes writes to the journal; guards the fields below
	parts          [2]File               // the two journal files, used alternately; nil until the first flush
	part           int                   // index in parts of the journal file being written
	pos            int64                 // write position in the active journal file
	generation     uint64                // incremented at each switch of journal file, to tell new records from stale ones
	checkpointDone chan error            // receives the result of the background checkpoint, which fsyncs the journaled data files
	uncheckpointed map[*trackedFile]bool // files whose latest writes may be durable only in the journal
	disabledErr    error                 // if set, flushes bypass the journal
	writeErr       error                 // a failed write or removal of the journal; stops further writes, which replay might not reach
	disabled       atomic.Bool           // disabledErr != nil, readable without writeMu
	buf            []byte
}

// trackedFile is the journal's state for one file, shared by all its handles. The fields encode five states:
//
//	clean         from == to, journaledEnd == 0       all writes are durable in the file
//	dirty         from < to                           the latest writes are not durable
//	journaled     needsCheckpoint                     some writes are durable only in the journal
//	checkpointed  journaledEnd > 0, !needsCheckpoint  journaled writes are also durable in the file
//	failed        syncErr != nil                      an fsync failed, so the file may have lost writes
//
// A write makes the file dirty, Flush makes it journaled, and a later fsync of the file makes it checkpointed. It is
// clean again once its journal entries are revoked or overwritten. A journaled or checkpointed file can also be dirty
// from a newer write. A failed file stays failed until all handles are closed and Open restores it from the journal.
//
// Invariants, with mu held:
//
//   - from <= to, and data is either empty or, while the file is dirty, exactly the bytes [from, to).
//   - journaledEnd > 0 if and only if inPart[0] or inPart[1] is set.
//   - No byte below journaledEnd changes until the file's journal entries have been durably revoked.
//   - A journal file (part) is overwritten only after every data file with entries in it has been fsynced.
type trackedFile struct {
	mu              sync.Mutex
	name            string // the file's path; changing it requires both mu and Journal.mu
	handles         []*journalFile
	from, to        int64  // byte range that has been written but is not durable yet
	data            []byte // copy of the dirty range, if it is small and was written sequentially
	flushes         int
	writes          int   // counts modifications, to detect one that races with an fsync
	journaledEnd    int64 // end position of this file's data that has been copied to the journal; 0 if none has
	inPart          [2]bool
	needsCheckpoint bool  // some writes are durable only in the journal
	syncErr         error // error from a failed fsync, kept because the kernel reports it only once
}

// JournalOptions configure a Journal. The zero value is usable.
type JournalOptions struct {
	// PartBytes is the size of each of the two files that the journal alternates between. The default is 32 MiB.
	PartBytes int64
	// MostFiles is the maximum number of data files whose writes are in the journal but not yet fsynced in place. The
	// default is a quarter of the process's file descriptor limit, but at least 64.
	//
	// Above the maximum, all those files are flushed in one operation. Otherwise each would need its own fsync when it is
	// closed to free a file descriptor.
	MostFiles int
	// Go is the function that starts the journal's background work (fsyncing the journaled files). By default it starts a
	// goroutine.
	Go func(func())
	// Warn is called if an error disables the journal. Later flushes go directly to the underlying file system. Warn must
	// not use the journal.
	Warn func(error)
	// Damaged is called if OpenJournal finds the journal corrupt; see vfs.ReplayDamagedJournal. OpenJournal fails if
	// Damaged returns an error, or if Damaged is nil and data may have been lost.
	Damaged func(*JournalDamageError) error
}

// maxFlushBytes is the largest flush that is journaled. Beyond it, flushing the files directly is just as fast.
const maxFlushBytes = 1 << 20

// OpenJournal wraps a file system with a write-ahead journal for the files under dir, which no other process may have
// open. It first replays any journal left by a crash.
//
// Errors: errors.ErrUnsupported if the file system has no Flusher, and any error from ReplayJournal.
func OpenJournal(base FS, dir string, opt JournalOptions) (*Journal, error) {
	if err := ReplayDamagedJournal(base, dir, opt.Damaged); err != nil {
		return nil, err
	}
	flusher, err := OpenFlusher(base, dir)
	if err != nil {
		return nil, err
	}
	checkpointFlusher, err := OpenFlusher(base, dir)
	if err != nil {
		return nil, errors.Join(err, flusher.Close())
	}
	batchFlusher, err := OpenFlusher(base, dir)
	if err != nil {
		return nil, errors.Join(err, flusher.Close(), checkpointFlusher.Close())
	}
	if opt.PartBytes == 0 {
		opt.PartBytes = 32 << 20
	}
	if opt.MostFiles == 0 {
		opt.MostFiles = max(64, Descriptors()/4)
	}
	if opt.Go == nil {
		opt.Go = func(f func()) { go f() }
	}
	return &Journal{
		FS: base, dir: filepath.Clean(dir), opt: opt, checkpointFlusher: checkpointFlusher,
		flusher: &failStopFlusher{Flusher: flusher}, batcher: syncBatcher{flusher: &failStopFlusher{Flusher: batchFlusher}},
		tracked: map[string]*trackedFile{}, uncheckpointed: map[*trackedFile]bool{},
	}, nil
}

// Close fsyncs all journaled files and removes the journal.
func (j *Journal) Close() error {
	j.writeMu.Lock()
	defer j.writeMu.Unlock()
	err := j.checkpointAndRemove()
	j.disabledErr = fs.ErrClosed
	j.disabled.Store(true)
	return errors.Join(err, j.flusher.Close(), j.checkpointFlusher.Close(), j.batcher.flusher.Close())
}

// checkpointAndRemove fsyncs every file that depends on the journal, then deletes both journal files. j.writeMu must
// be held.
func (j *Journal) checkpointAndRemove() error {
	if j.parts[0] == nil {
		return nil
	}
	if err := errors.Join(j.waitForCheckpoint(), j.checkpointPart(0), j.checkpointPart(1)); err != nil {
		return err // keep the journal for the next OpenJournal to replay
	}
	for _, f := range j.parts {
		_ = f.Close() // ignore the close error, because the file is about to be removed
	}
	if err := removeJournal(j.FS, j.dir, j.part); err != nil {
		j.writeErr = err
		return err // the journal may still be replayed, so keep track of its entries
	}
	for i := range j.parts {
		j.parts[i] = nil
		j.releasePart(i)
	}
	return nil
}

// disable stops using the journal after an error. j.writeMu must be held.
func (j *Journal) disable(cause error) {
	j.disabledErr = cause
	j.disabled.Store(true)
	if err := j.checkpointAndRemove(); err != nil {
		cause = errors.Join(cause, fmt.Errorf("cannot checkpoint and remove the journal; its files cannot be truncated or deleted until the disk works: %w", err))
	}
	if j.opt.Warn != nil {
		j.opt.Warn(fmt.Errorf("the write-ahead journal in %s is disabled: %w", j.dir, cause))
	}
}

// trackFile wraps the result of an Open or Create call, so that the journal sees the writes to f. If that call failed,
// it returns err.
func (j *Journal) trackFile(name string, f File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	name = filepath.Clean(name)
	t := j.tracked[name]
	if t == nil {
		t = &trackedFile{name: name}
		j.tracked[name] = t
	}
	jf := &journalFile{File: f, journal: j, tracked: t}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.handles = append(t.handles, jf)
	return jf, nil
}

// untrackIfIdle forgets a file that is closed, has no journal entries and has had no fsync failure. j.mu and t.mu must
// be held.
func (j *Journal) untrackIfIdle(t *trackedFile) {
	if len(t.handles) == 0 && t.journaledEnd == 0 && t.syncErr == nil && j.tracked[t.name] == t {
		delete(j.tracked, t.name)
	}
}

// Create implements FS.
func (j *Journal) Create(name string) (File, error) {
	f, err := j.FS.Create(name)
	return j.trackFile(name, f, err)
}

// Open implements FS.
func (j *Journal) Open(name string) (File, error) {
	if err := j.restoreFailedFile(name); err != nil {
		return nil, err
	}
	f, err := j.FS.Open(name)
	return j.trackFile(name, f, err)
}

// restoreFailedFile repairs a file after a failed fsync by rewriting its data from the journal. It does nothing while
// the file is still open.
func (j *Journal) restoreFailedFile(name string) error {
	all := j.lookupFile(name)
	if len(all) == 0 {
		return nil
	}
	t := all[0]
	if _, failed := t.status(); failed == nil || t.anyHandle() != nil {
		return nil
	}
	j.writeMu.Lock()
	defer j.writeMu.Unlock()
	read, err := readJournal(j.FS, j.dir)
	if err == nil && read.corruption.mayLoseData() {
		err = read.corruption
	}
	if err == nil {
		err = replayFiles(j.FS, nil, j.dir, []string{j.relativePath(t.path())}, read.writes)
	}
	if err != nil {
		return fmt.Errorf("restoring %s from the write-ahead journal after a failed fsync: %w", name, err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.syncErr, t.needsCheckpoint = nil, false
	t.markClean()
	return nil
}

// Remove implements FS.
func (j *Journal) Remove(name string) error {
	if err := j.revokeFiles(j.lookupFile(name)); err != nil {
		return err
	}
	if err := j.FS.Remove(name); err != nil {
		return err
	}
	j.untrackName(name)
	return nil
}

// untrackName stops tracking a path, so that a new file with that name starts with fresh state.
func (j *Journal) untrackName(name string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.tracked, filepath.Clean(name))
}

// Rename implements FS.
func (j *Journal) Rename(from, to string) error {
	from, to = filepath.Clean(from), filepath.Clean(to)
	var moving []*trackedFile
	// Temporary files never have journal entries, so skip the lookup for them.
	if !strings.HasSuffix(from, TempSuffix) {
		moving = j.lookupTree(from)
	}
	if err := j.revokeFiles(slices.Concat(moving, j.lookupFile(to))); err != nil {
		return err
	}
	if err := j.FS.Rename(from, to); err != nil {
		return err
	}
	j.untrackName(to)
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, t := range moving {
		t.mu.Lock()
		if j.tracked[t.name] == t {
			delete(j.tracked, t.name)
			t.name = to + strings.TrimPrefix(t.name, from)
			j.tracked[t.name] = t
		}
		t.mu.Unlock()
	}
	return nil
}

// lookupFile returns the tracked file with the given name, as a slice of at most one element.
func (j *Journal) lookupFile(name string) []*trackedFile {
	j.mu.Lock()
	defer j.mu.Unlock()
	if t := j.tracked[filepath.Clean(name)]; t != nil {
		return []*trackedFile{t}
	}
	return nil
}

// lookupTree returns the tracked files at or under the given path.
func (j *Journal) lookupTree(name string) (all []*trackedFile) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, t := range j.tracked {
		if t.name == name || strings.HasPrefix(t.name, name+string(filepath.Separator)) {
			all = append(all, t)
		}
	}
	return all
}

// revokeFiles cancels the journal entries of files that are about to be overwritten, truncated, renamed or removed, so
// that replay cannot restore old data. It fsyncs the files first, because the journal will no longer protect them.
func (j *Journal) revokeFiles(all []*trackedFile) error {
	j.writeMu.Lock()
	defer j.writeMu.Unlock()
	var journaled []*trackedFile
	for _, t := range all {
		t.mu.Lock()
		if t.journaledEnd > 0 {
			journaled = append(journaled, t)
		}
		t.mu.Unlock()
	}
	if len(journaled) == 0 {
		return nil
	}
	if err := j.syncFiles(journaled); err != nil {
		return err
	}
	j.buf = beginRecord(j.buf)
	for _, t := range journaled {
		j.buf = appendEntry(j.buf, entry{name: j.relativePath(t.path()), revoke: true}, nil)
	}
	err := j.appendRecord(0)
	if err != nil && j.disabledErr != fs.ErrClosed { // after Close, the journal files may belong to another Journal
		err = j.checkpointAndRemove() // removing the journal cancels the entries too
	}
	if err != nil {
		return fmt.Errorf("cannot modify %s: the write-ahead journal can be neither written nor removed; check the disk: %w", journaled[0].path(), err)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, t := range journaled {
		t.mu.Lock()
		t.journaledEnd, t.inPart = 0, [2]bool{}
		j.untrackIfIdle(t)
		t.mu.Unlock()
	}
	return nil
}

func (t *trackedFile) path() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.name
}

// relativePath returns name relative to the journal's directory, with forward slashes.
func (j *Journal) relativePath(name string) string {
	return filepath.ToSlash(strings.TrimPrefix(name, j.dir+string(filepath.Separator)))
}

// OpenFlusher returns the Flusher that uses the journal.
func (j *Journal) OpenFlusher(string) (Flusher, error) { return journalFlusher{j}, nil }

type journalFlusher struct{ j *Journal }

// Waits reports whether Flush may have to wait for unrelated files to reach the disk, as syncfs(2) does. It returns
// true once the journal is disabled.
func (f journalFlusher) Waits() bool { return f.j.disabled.Load() }

func (f journalFlusher) Names() bool  { return false }
func (f journalFlusher) Close() error { return nil }

// Flush implements Flusher.
func (f journalFlusher) Flush(files []File) error {
	j := f.j
	j.writeMu.Lock()
	defer j.writeMu.Unlock()
	all := make([]*journalFile, 0, len(files))
	for _, file := range files {
		jf, ok := file.(*journalFile)
		if !ok {
			return errors.ErrUnsupported
		}
		all = append(all, jf)
	}
	if j.disabledErr != nil {
		return j.flushDirect(all)
	}
	if len(j.uncheckpointed)+len(all) > j.opt.MostFiles {
		return j.flushDirect(j.takeUncheckpointed(all))
	}
	j.buf = beginRecord(j.buf)
	maxBytes := int(min(maxFlushBytes, j.opt.PartBytes/4))
	journaled := map[*trackedFile]int64{} // for each data file, the position up to which this flush has copied it to the journal
	for _, jf := range all {
		before := len(j.buf)
		var err error
		var to int64
		if j.buf, to, err = jf.appendDirtyRange(j.buf, maxBytes); err == errTooLarge {
			return j.flushDirect(all)
		} else if err != nil {
			return err
		}
		if len(j.buf) > before {
			journaled[jf.tracked] = to
		}
	}
	if len(journaled) == 0 {
		return nil
	}
	if err := j.appendRecord(max(j.opt.PartBytes/64, recordHeader)); err != nil {
		return err
	}
	for t, to := range journaled {
		t.mu.Lock()
		t.journaledEnd, t.inPart[j.part] = max(t.journaledEnd, to), true
		// The write is now durable in the journal, but the data file still needs an fsync at the next checkpoint. Skip that
		// if a concurrent fsync has already emptied the dirty range.
		if t.from < t.to {
			t.needsCheckpoint, j.uncheckpointed[t] = true, true
			t.markClean()
		}
		t.mu.Unlock()
	}
	return nil
}

// takeUncheckpointed appends to files every open file that has been journaled but not yet fsynced, and clears
// j.uncheckpointed. It skips closed files, which the next checkpoint will fsync.
func (j *Journal) takeUncheckpointed(files []*journalFile) []*journalFile {
	for _, jf := range files {
		delete(j.uncheckpointed, jf.tracked)
	}
	for t := range j.uncheckpointed {
		t.mu.Lock()
		if t.needsCheckpoint && len(t.handles) > 0 {
			files = append(files, t.handles[0])
		}
		t.mu.Unlock()
	}
	clear(j.uncheckpointed)
	return files
}

// flushDirect flushes files through the underlying file system, bypassing the journal.
func (j *Journal) flushDirect(all []*journalFile) error {
	below, writes := make([]File, len(all)), make([]int, len(all))
	for i, jf := range all {
		below[i] = jf.File
		writes[i], _ = jf.tracked.status()
	}
	if err := j.flusher.Flush(below); err != nil {
		return err
	}
	for i, jf := range all {
		jf.tracked.markSynced(writes[i])
	}
	return nil
}
