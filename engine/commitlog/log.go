package commitlog

import (
	"context"
	"io"
	"path/filepath"
	"sort"
	"sync"
	"sync/atomic"
	"testing"

	"logbook/engine/internal/closing"
	"logbook/engine/internal/storage/disk"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Log is one partition's log. It is safe for concurrent use.
//
// Readers use view, an immutable snapshot of the log, and wait for writeMu only to load transaction or producer state.
// The lock order is compactMu, writeMu, mu, Committer.mu; package node documents the order across packages.
//
// A failed write or fsync poisons the log: it rejects writes until it is reopened, and the end offset that readers see
// stops advancing. Unless the log is poisoned, the invariants on its fields hold whenever writeMu is free. In tests,
// assertInvariants checks the offsets and segments of each new view.
type Log struct {
	dir    string
	opt    Options
	fs     vfs.FS
	format record.Format
	lock   io.Closer
	// adopted is true if the log uses the segment files of an existing Apache Kafka partition. Such a log may have offset
	// gaps. It does not preallocate segments, because Kafka may be started on the same files again.
	adopted bool

	closeOnce closing.Once

	// mu guards the append queue and the failure state. It is never held during disk I/O.
	mu        sync.Mutex
	queue     *commitGroup
	spare     *commitGroup
	poisonErr error // the I/O error after which the log rejects writes, or nil
	diskFull  bool  // the write error was a full disk; retention keeps running in that case, to free space
	closed    atomic.Bool
	enqueued  bool // the log is queued for the next group commit; guarded by Committer.mu

	// writeMu is held during a group commit or a change to the segments. It guards the fields in this block.
	writeMu sync.Mutex
	// segments is copy-on-write, because readers share the slice. All but the last are closed: they
	// are fsynced and immutable, and compaction and truncation replace the *segment.
	// Invariant: active is the last element, and each segment ends at the next one's base offset.
	segments []*segment
	active   *segment
	// start is the log start offset, and first is the base offset of the batch that contains it.
	// Invariant: segments[0].base <= first <= start <= active.end.
	start, first int64
	epoch        int32 // leader epoch for the next batch
	id           uint64
	truncations  int64 // truncations and resets since Open
	purges       int64 // segment rewrites since Open in which compaction removed a tombstone or transaction marker
	sync         syncState

	// unlistedWork is the cost of the rolls and merges that the checkpoint lacks; see segmentWork.
	unlistedWork int64
	// rewrites has the sizes of the files that compaction is about to rename over segments.
	rewrites map[*segment]int64

	// deleting tracks segment file deletions in progress. Close and Reset wait for them, so that a late deletion cannot
	// remove a new file of the same name. Add and Wait are called with writeMu held.
	deleting sync.WaitGroup
	// merging is like deleting, for the files that a merge has replaced. Reset and Truncate wait for it.
	merging sync.WaitGroup

	segmentBytes atomic.Int64 // size at which the active segment rolls
	mergeSpan    atomic.Int64 // see SetMergeSpan

	// Invariant: the leader epochs strictly increase, and start at or before active.end. Each is in
	// the checkpoint before its first batch is written, since recovery rejects a batch whose epoch
	// differs from the checkpoint's.
	epochs    atomic.Pointer[[]EpochStart]
	compacted atomic.Bool // there may be offset gaps between frames; see checkpoint.Compacted

	// Invariant: view covers exactly the completed appends. Its start and end offsets decrease only
	// on a truncation or reset.
	view     atomic.Pointer[view]
	wakeMu   sync.Mutex
	wake     chan struct{} // closed to wake readers when the log changes; nil while no reader waits
	stats    counters
	recovery Recovery
	torn     tornCopies

	transactions txnState
	producers    producerState

	compactMu       sync.Mutex
	compactionDelay compactionDelay
	eagerCompaction atomic.Bool                     // see SetEagerCompaction
	compactionState atomic.Pointer[compactionState] // immutable; replaced under writeMu
}

// view is an immutable snapshot of the log that readers use without locking. It includes only completed appends.
type view struct {
	segments    []*segment
	start       int64
	first       int64 // base offset of the batch that contains the log start offset
	end         int64 // log end offset
	size        int64 // readable bytes of the active segment
	truncations int64 // number of truncations so far; readers drop their read-ahead buffers when it changes
	purges      int64
	// latest is the first offset of the most recent write, and latestAt is its byte position in the active segment. They
	// let readers at the end of the log skip the index lookup.
	latest, latestAt int64
}

// segmentOf returns the segment that contains offset, its readable size and its end offset. offset must not be below
// the first segment.
func (v *view) segmentOf(offset int64) (s *segment, size, bound int64) {
	i := sort.Search(len(v.segments), func(i int) bool { return v.segments[i].base > offset }) - 1
	if i == len(v.segments)-1 {
		return v.segments[i], v.size, v.end
	}
	return v.segments[i], v.segments[i].size, v.segments[i+1].base
}

type counters struct {
	rounds, syncs, frames atomic.Int64
}

// Stats holds a log's counters since Open.
type Stats struct {
	Frames int64 // frames appended: batches in record.V2, single records in the legacy formats
	Rounds int64 // rounds of group commit, each of which writes all queued appends together
	Syncs  int64
}

// Stats returns the counts since Open.
func (l *Log) Stats() Stats {
	return Stats{Frames: l.stats.frames.Load(), Rounds: l.stats.rounds.Load(), Syncs: l.stats.syncs.Load()}
}

// Open locks and recovers the log in dir, or creates one if dir is empty or does not exist.
//
// Errors: *LockedError, *NotALogError, *FormatMismatchError, *CorruptionError. After any of these, nothing on disk has
// changed.
func Open(dir string, opt Options) (*Log, error) {
	opt, err := opt.withDefaults()
	if err != nil {
		return nil, err
	}
	opt.FS = disk.Anchor(opt.FS, dir)
	l := &Log{dir: dir, opt: opt, fs: opt.FS}
	l.segmentBytes.Store(opt.SegmentBytes)
	l.SetMergeSpan(defaultMergeSpan)
	if err := l.open(); err != nil {
		_ = l.closeFiles() // report the original error
		return nil, err
	}
	l.queue = l.newGroup()
	l.first = l.start
	l.invalidateTransactions()
	// updateFirstOffset reads the log, so a reader snapshot (view) must exist first. Publish a second one afterwards to
	// include the offset that it found.
	l.publishView()
	l.updateFirstOffset()
	l.publishView()
	if l.active.end == l.segments[0].base { // an empty log has no producer state to load
		l.producers.reset(producerTable{})
	}
	return l, nil
}

func (l *Log) closeFiles() error {
	var first error
	keep := func(err error) {
		if first == nil {
			first = err
		}
	}
	for _, s := range l.segments {
		keep(s.file.Close())
	}
	if l.sync.mark != nil {
		keep(l.sync.mark.file.Close())
	}
	if l.lock != nil {
		keep(l.lock.Close())
	}
	return first
}

// Close waits for queued appends, fsyncs the log, records a clean shutdown and releases the files and the lock. If an
// I/O error has made the log reject appends, it is closed without any writes. Later calls wait for the first, and
// return ErrClosed.
func (l *Log) Close() error { return l.close((*Log).shutDownCleanly) }

// Discard closes the log without fsyncing it, for a caller that is about to delete it. Later calls return ErrClosed.
func (l *Log) Discard() error {
	return l.close(func(l *Log) error {
		_ = l.sync.background.wait() // wait for any background fsync before the files are closed
		return nil
	})
}

func (l *Log) close(finish func(*Log) error) error {
	if l == nil { // tolerate a deferred Close after Open has failed
		return ErrClosed
	}
	return l.closeOnce.Do(nil, ErrClosed, func() error { return l.drainAndClose(finish) })
}

func (l *Log) drainAndClose(finish func(*Log) error) error {
	l.mu.Lock()
	l.closed.Store(true)
	queued := l.queue
	waiting := len(queued.frames) > 0
	l.mu.Unlock()
	if waiting {
		<-queued.done
	}
	l.compactMu.Lock() // wait for any running compaction, which stops as soon as it sees that the log is closed
	defer l.compactMu.Unlock()
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	l.sync.background.stopTimer()
	l.deleting.Wait()
	l.mu.Lock()
	failed := l.poisonErr
	l.mu.Unlock()
	var err error
	if failed == nil {
		err = finish(l)
	}
	l.wakeReaders()
	if rerr := l.closeFiles(); err == nil {
		err = rerr
	}
	return err
}

// shutDownCleanly trims and fsyncs the active segment and records a clean shutdown, so that the next Open needs no
// recovery scan.
func (l *Log) shutDownCleanly() error {
	if err := l.sealActive(); err != nil {
		return err
	}
	if l.unlistedWork > 0 {
		if err := l.writeCheckpoint(nil); err != nil {
			return err
		}
	}
	return l.writeMark(true, true)
}

// Dir is the directory that the log owns, as passed to Open.
func (l *Log) Dir() string { return l.dir }

// Format returns the log's on-disk record format.
func (l *Log) Format() record.Format { return l.format }

// Bytes returns the total size of the log's data, excluding indexes and preallocated space.
func (l *Log) Bytes() int64 {
	v := l.view.Load()
	return totalSize(v.segments[:len(v.segments)-1]) + v.size
}

// EndOffset returns the log end offset, which is the offset of the next record.
func (l *Log) EndOffset() int64 { return l.view.Load().end }

// publishView makes the current state visible to readers and wakes them. l.writeMu must be held, except during Open.
func (l *Log) publishView() {
	l.mu.Lock()
	failed := l.poisonErr != nil
	l.mu.Unlock()
	// If a write has failed, reuse the previous snapshot, so that readers never see the failed appends. Update only its
	// start, which retention can still advance.
	if before := l.view.Load(); before != nil && failed {
		v := *before
		v.start, v.first = l.start, min(l.first, l.start)
		for v.segments[0].base < l.segments[0].base {
			v.segments = v.segments[1:]
		}
		l.view.Store(&v)
		l.wakeReaders()
		return
	}
	v := &view{
		segments: l.segments, start: l.start, first: min(l.first, l.start), end: l.active.end, size: l.active.size,
		truncations: l.truncations, purges: l.purges,
	}
	v.latest, v.latestAt = v.end, v.size
	before := l.view.Load()
	if before != nil && before.truncations == v.truncations && before.segments[len(before.segments)-1] == l.active {
		v.latest, v.latestAt = before.latest, before.latestAt
		if before.end < v.end {
			v.latest, v.latestAt = before.end, before.size
		}
	}
	if testing.Testing() {
		l.assertInvariants(v)
	}
	l.view.Store(v)
	l.wakeReaders()
}

func (l *Log) wakeReaders() {
	l.wakeMu.Lock()
	if l.wake != nil {
		close(l.wake)
		l.wake = nil
	}
	l.wakeMu.Unlock()
}

// Wait blocks until the record at offset is readable. It returns ctx.Err() if ctx is done first, or ErrClosed if the
// log is closed first.
func (l *Log) Wait(ctx context.Context, offset int64) error {
	for {
		l.wakeMu.Lock()
		if l.wake == nil {
			l.wake = make(chan struct{})
		}
		wake := l.wake
		l.wakeMu.Unlock()
		if offset < l.EndOffset() {
			return nil
		}
		if l.closed.Load() {
			return ErrClosed
		}
		select {
		case <-wake:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// isDeleted reports whether the closed segment s has been deleted from the start of the log, for example by retention.
func (l *Log) isDeleted(s *segment) bool { return s.end <= l.view.Load().segments[0].base }

func (l *Log) path(name string) string { return filepath.Join(l.dir, name) }

// writeCheckpoint atomically saves the log start offset, leader epochs and segment list to the checkpoint file.
// truncateTo is the target offset of a truncation in progress, or nil.
func (l *Log) writeCheckpoint(truncateTo *int64) error {
	c := l.buildCheckpoint()
	c.Truncate = truncateTo
	if err := writeMetaFile(l.fs, l.path(checkpointName), c); err != nil {
		return err
	}
	l.unlistedWork = 0
	return nil
}

func (l *Log) buildCheckpoint() checkpoint {
	c := checkpoint{
		Version: 1, Start: l.start, First: l.segments[0].base,
		Epochs: *l.epochs.Load(), Compacted: l.compacted.Load(),
	}
	for _, s := range l.segments {
		if s == l.active {
			break
		}

		entry := closedSegment{Base: s.base, End: s.end, Bytes: s.size, Transactional: s.hasTransactions()}
		if size, ok := l.rewrites[s]; ok {
			entry.Compacted = &size
		}
		c.Segments = append(c.Segments, entry)
	}
	return c
}

// ID returns the number that the log got when it was created. A copy of its directory has the same.
func (l *Log) ID() uint64 { return l.id }
