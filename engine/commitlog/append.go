package commitlog

import (
	"errors"
	"fmt"
	"time"

	"logbook/engine/internal/buffer"
	"logbook/engine/internal/storage/disk"
	"logbook/engine/record"
)

// Appended is the result of an append.
type Appended struct {
	BaseOffset int64     // offset of the first record
	LastOffset int64     // offset of the last record
	Timestamp  time.Time // timestamp of the first record as stored; Kafka's v2 record format has millisecond precision
}

// frameRef describes an encoded frame that is waiting to be written.
type frameRef struct {
	base, next int64
	size       int
	timestamp  int64          // max timestamp, in Unix nanoseconds
	txn        *txnEvent      // nil unless the frame is transactional
	producer   *producerEntry // nil unless the producer is idempotent
}

// commitGroup holds the appends to one log that share a round of group commit.
type commitGroup struct {
	parts   []writeBuffer // the encoded batches, in the order in which they will be written
	free    []byte        // spare buffer recycled from an earlier group commit
	frames  []frameRef    // the frames' offsets count from 0 until the commit assigns the base offset
	appends int           // number of waiting appends
	bytes   int           // total size of the waiting appends' batches
	records int64         // number of offsets that the batches span
	base    int64         // offset of the first record; assigned when the group commit starts
	// done is closed when the group commit has succeeded or failed. base and err are final from then
	// on, and waiters may read them only then.
	done chan struct{}
	err  error
	// alone means that the log writes the group without its Committer, because there is no fsync to
	// share or the group starts with a large batch.
	alone bool
	// borrowed means that the caller owns the buffers, so they must not be recycled.
	borrowed bool
	gaps     bool // compaction on the leader left offset gaps between these records (legacy record format only)
}

// writeBuffer holds consecutive frames for one write call.
type writeBuffer struct {
	buf    []byte
	owned  bool // buf belongs to the log and may be recycled
	frames int  // number of frames in buf
}

// largeBatch is the size at which a batch gets its own write call. Smaller batches are coalesced, because copying them
// is cheaper than a system call.
const largeBatch = 32 << 10

// minAloneBytes is the size at which a batch gets its own fsync. A shared round would leave the disk
// idle while it copies every log's batches to the page cache, which costs more than it saves.
const minAloneBytes = 256 << 10

// addBatch adds b's bytes to the group, by copying them or by taking over the buffer.
func (group *commitGroup) addBatch(b *Batch) {
	n := len(group.parts)
	if n > 0 && len(b.buf) < largeBatch && len(group.parts[n-1].buf) < largeBatch {
		last := &group.parts[n-1]
		// If the buffer is too small, grow it to its maximum size in one step, so that its contents are copied only once.
		if cap(last.buf)-len(last.buf) < len(b.buf) && cap(last.buf) < 2*largeBatch {
			last.buf, last.owned = append(buffers.Take(2*largeBatch), last.buf...), true
		}
		last.buf = append(last.buf, b.buf...)
		last.frames += len(b.frames)
		return
	}
	group.parts = append(group.parts, writeBuffer{buf: b.buf, owned: b.owned, frames: len(b.frames)})
	b.buf, group.free = group.free, nil
}

// Append stores records and returns once they are durable, as defined by Options.Sync. The log assigns the offsets and
// ignores the Offset fields. Records without a timestamp get the current time. In the default format, Kafka's v2
// record batch, the append is atomic. In the legacy formats, a crash may leave only a prefix of the records.
//
// Append takes no context, because a write in flight cannot be canceled and the caller would not learn its outcome.
//
// Errors: *TooLargeError, *record.FrameError (the format cannot store a record), ErrEmptyAppend, ErrClosed,
// *PoisonedError (an I/O failure). After an I/O failure the records may have been stored; after any other error they
// were not.
func (l *Log) Append(records ...record.Record) (Appended, error) {
	b := batches.Get().(*Batch)
	defer batches.Put(b)
	enc := record.Encoding{Timestamp: l.opt.Now(), Compression: l.opt.Compression}
	if err := b.encode(l.format, records, enc, l.limits()); err != nil {
		return Appended{}, err
	}
	return l.append(b)
}

// AppendBatch validates already encoded record batches and appends a copy of them, changing only their offsets and
// leader epoch.
func (l *Log) AppendBatch(frames []byte) (Appended, error) {
	b := batches.Get().(*Batch)
	defer batches.Put(b)
	b.reserve(len(frames))
	b.buf = append(b.buf[:0], frames...)
	if err := b.parse(l.format, l.limits()); err != nil {
		return Appended{}, err
	}
	return l.append(b)
}

func (l *Log) append(b *Batch) (Appended, error) {
	p, err := l.Begin(b)
	if err != nil {
		return Appended{}, err
	}
	return p.Wait()
}

// Pending is an append that has been queued but may not be durable yet.
type Pending struct {
	log       *Log
	group     *commitGroup
	before    int64 // number of records queued ahead of this append in the same group commit
	records   int64
	timestamp time.Time
}

// maxOffset is the largest allowed log end offset, because the index stores offsets in 62 bits. In practice, appends
// alone never reach it.
const maxOffset = 1<<62 - 1

// Begin queues a batch for group commit without blocking, and takes ownership of it. Batches get their offsets in the
// order of the Begin calls. The caller must then call Pending.Wait, because Begin does not start the commit.
//
// Errors: ErrClosed, *PoisonedError, or an error if the batch's format differs from the log's.
func (l *Log) Begin(b *Batch) (Pending, error) {
	if b.format != l.format {
		return Pending{}, fmt.Errorf("commitlog: cannot append a batch in record format v%d: "+
			"the log in %s accepts only record format v%d",
			b.format.Version(), l.dir, l.format.Version())
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.checkWritable(); err != nil {
		return Pending{}, err
	}
	group := l.queue
	if end := l.EndOffset(); end > maxOffset-group.records-b.records {
		return Pending{}, fmt.Errorf("commitlog: the log in %s is at offset %d "+
			"and the append would exceed the maximum offset %d; write to a new log",
			l.dir, end, int64(maxOffset))
	}
	p := Pending{log: l, group: group, before: group.records, records: b.records, timestamp: b.timestamp}
	if group.appends == 0 {
		unsynced := l.sync.background.unlimited.Load() && !endsTransaction(b.frames)
		group.alone = unsynced || len(b.buf) >= minAloneBytes
	}
	group.records += b.records
	group.appends++
	size := len(b.buf)
	group.bytes += size
	group.addBatch(b)
	for _, r := range b.frames {
		r.base += p.before
		r.next += p.before
		group.frames = append(group.frames, r)
	}
	if !group.alone {
		l.opt.Committer.enqueue(l, size)
	}
	return p, nil
}

// Ready reports whether Wait would return at once.
func (p Pending) Ready() bool {
	select {
	case <-p.group.done:
		return true
	default:
		return false
	}
}

// Wait blocks until the batch is durable, as defined by Options.Sync.
//
// Errors: *PoisonedError. The batch may or may not have been stored; reopen the log to find out.
func (p Pending) Wait() (Appended, error) {
	switch {
	case p.Ready():
	case p.group.alone:
		p.commitAlone()
	default:
		_ = p.log.opt.Committer.commit(p.group) // the same error is stored in p.group.err, which is checked next
	}
	if p.group.err != nil {
		return Appended{}, p.group.err
	}
	base := p.group.base + p.before
	return Appended{BaseOffset: base, LastOffset: base + p.records - 1, Timestamp: p.timestamp}, nil
}

// commitAlone commits the append's group on the calling goroutine, unless another caller does so first.
func (p Pending) commitAlone() {
	l := p.log
	l.writeMu.Lock()
	if p.Ready() {
		l.writeMu.Unlock()
		return
	}
	l.endRound(l.beginRound(true), false)
}

// checkWritable returns an error if the log is closed, or poisoned by a failed write or fsync. l.mu must be held.
func (l *Log) checkWritable() error {
	switch {
	case l.closed.Load():
		return ErrClosed
	case l.poisonErr != nil:
		return &PoisonedError{Dir: l.dir, Cause: l.poisonErr}
	}
	return nil
}

// commitQueued locks l.writeMu and commits this log's queued appends, independently of the other logs.
func (l *Log) commitQueued() {
	l.mu.Lock()
	empty := len(l.queue.frames) == 0
	l.mu.Unlock()
	if empty { // the previous round took the appends, and Close may now hold the lock
		return
	}
	l.writeMu.Lock()
	l.endRound(l.beginRound(true), false)
}

// beginRound starts a group commit: it dequeues the log's waiting appends and writes them. The caller must hold
// l.writeMu, which endRound releases. ownFsync is true if this log will be fsynced on its own, and false if several
// logs will be flushed together.
func (l *Log) beginRound(ownFsync bool) *commitGroup {
	l.mu.Lock()
	group := l.queue
	l.queue = l.newGroup()
	l.opt.Committer.recordDequeued(group)
	err := l.poisonErr
	l.mu.Unlock()
	if err == nil && len(group.frames) > 0 {
		if ownFsync {
			l.prezero(group)
		}
		err = l.writeGroup(group)
	}
	group.err = err
	return group
}

// endRound finishes a group commit: it makes the appends durable, publishes them to readers, wakes their callers and
// releases l.writeMu. flushed is true if the caller has already flushed this log to disk, together with other logs.
//
// The order matters. A record that was read or acknowledged before its fsync could vanish in a
// power failure, and another would get its offset. Only Options.Sync and Options.Unsynced accept
// that.
func (l *Log) endRound(group *commitGroup, flushed bool) {
	defer l.writeMu.Unlock()
	if len(group.frames) == 0 { // the previous group commit already took all queued appends
		return
	}
	if group.err == nil {
		group.err = l.syncRound(group, flushed)
	}
	if group.err != nil {
		l.recordDiskFull(group.err)
		group.err = l.poisonAndWrap(group.err)
		close(group.done)
		return
	}
	l.stats.rounds.Add(1)
	l.stats.frames.Add(int64(len(group.frames)))
	l.publishView()
	l.opt.Committer.recordCommitted(group)
	close(group.done)
	l.recycleGroup(group)
}

func (l *Log) writeGroup(group *commitGroup) error {
	group.base = l.active.end
	next := group.base
	for _, p := range group.parts {
		next = l.format.Assign(p.buf, next, l.epoch)
	}
	for i := range group.frames {
		group.frames[i].base += group.base
		group.frames[i].next += group.base
	}
	return l.writeFrames(group)
}

// writeFrames writes frames whose offsets are already assigned.
func (l *Log) writeFrames(group *commitGroup) error {
	frames := group.frames
	for _, p := range group.parts {
		if err := l.writePart(p.buf, frames[:p.frames]); err != nil {
			return err
		}
		frames = frames[p.frames:]
	}
	return nil
}

// writePart writes the frames in buf, rolling the segment whenever it is full.
func (l *Log) writePart(buf []byte, frames []frameRef) error {
	from, first, size := 0, 0, 0
	for i, r := range frames {
		if full := l.active.size + int64(size); full > 0 && full+int64(r.size) > l.segmentBytes.Load() {
			if err := l.writeActive(buf[from:from+size], frames[first:i]); err != nil {
				return err
			}
			if err := l.rollSegment(); err != nil {
				return err
			}
			from, first, size = from+size, i, 0
		}
		size += r.size
	}
	return l.writeActive(buf[from:], frames[first:])
}

func (l *Log) writeActive(buf []byte, frames []frameRef) error {
	err := l.active.write(buf, frames, l.preallocation())
	if err == nil {
		l.trackTransactions(frames)
		l.producers.addFrames(frames, l.opt.Now)
	}
	return err
}

// preallocation returns the size up to which the active segment may be preallocated.
func (l *Log) preallocation() int64 {
	if l.adopted {
		return 0
	}
	return l.segmentBytes.Load()
}

// SetSegmentBytes changes the size at which segments roll, starting with the next append. It ignores values that are
// not positive or exceed 1 GiB.
func (l *Log) SetSegmentBytes(n int64) {
	if n <= 0 || n > maxSegmentBytes {
		return
	}
	l.segmentBytes.Store(n)
}

func (l *Log) poisonAndWrap(err error) error {
	l.poison(err)
	return &PoisonedError{Dir: l.dir, Cause: err}
}

// recordDiskFull records whether the log's first write failure was caused by a full disk. If so, retention may still
// delete segments to free space. It must be called before l.poison.
func (l *Log) recordDiskFull(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.poisonErr == nil {
		l.diskFull = disk.IsFull(err)
	}
}

// poison makes the log reject writes until it is reopened. An I/O error may have left a hole in the
// segment, even if a later fsync succeeds. Recovery stops at that hole, so it would not reach the
// records acknowledged after it.
func (l *Log) poison(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var p *PoisonedError
	if l.poisonErr == nil && !errors.As(err, &p) {
		l.poisonErr = err
		l.opt.Logger.Error("write or fsync failed; the log rejects appends until it is reopened", "dir", l.dir, "error", err)
	}
}

// newGroup returns an empty commit group, reusing the buffers of a completed one if possible.
func (l *Log) newGroup() *commitGroup {
	group := l.spare
	l.spare = nil
	if group == nil {
		group = &commitGroup{}
	}
	return &commitGroup{free: group.free[:0], parts: group.parts[:0], frames: group.frames[:0], done: make(chan struct{})}
}

// buffers pools the large buffers used for reads and appends.
var buffers = buffer.Pool{Least: 32 << 10, Most: 8 << 20}

// recycleGroup saves a completed group's buffers for reuse. The group itself is not reused, because writers may still
// read its done and err fields.
func (l *Log) recycleGroup(group *commitGroup) {
	if group.borrowed {
		return
	}
	l.mu.Lock()
	spare := &commitGroup{parts: group.parts, frames: group.frames}
	for i := range group.parts {
		b := group.parts[i].buf
		switch {
		case !group.parts[i].owned: // never recycle a buffer that belongs to the caller
		case cap(b) >= buffers.Least:
			buffers.Give(b)
		case cap(b) > cap(spare.free):
			spare.free = b
		}
		group.parts[i].buf = nil
	}
	l.spare = spare
	l.mu.Unlock()
}
