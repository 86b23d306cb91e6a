package commitlog

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// To deduplicate retries, a leader needs each idempotent producer's latest batches (KIP-98). The log keeps this
// producer state in memory and writes a snapshot at each segment roll. After a restart it loads the latest snapshot
// and replays the batches that follow.
//
// A snapshot is named after its offset, as in 00000000000000004711.producers:
//
//	magic       uint32  "LBPS"
//	version     uint32  1
//	log         uint64  log ID
//	offset      uint64  the snapshot covers the batches below this offset
//	epoch       uint32  leader epoch of the record before offset
//	epochStart  uint64  start of that epoch; the pair detects a snapshot of truncated records
//	count       uint32
//	batches     count times {producer ID, base offset, last offset uint64, timestamp int64 (ms),
//	            first and last sequence uint32, producer epoch uint16, flags uint16 (bit 0: transactional, 1: marker)}
//	crc         uint32  CRC-32C of all preceding bytes
//
// Snapshots are caches. If one is missing or corrupt, more of the log is replayed.
const (
	snapshotSuffix  = ".producers"
	snapshotMagic   = 0x4c425053
	snapshotVersion = 1
	snapshotHeader  = 40
	snapshotEntry   = 44

	// maxSnapshots is the number of producer snapshots to keep. It is more than one because a truncation can invalidate
	// the latest snapshot.
	maxSnapshots = 2
	// batchesPerProducer is how many of a producer's latest batches are kept. It is the most that a producer may have in
	// flight, and therefore retry.
	batchesPerProducer = 5
	// maxProducers is how many of the most recently active producers are kept when the producer table grows too large.
	maxProducers = 20_000
)

// producerEntry is the metadata and offset range of an idempotent batch or a transaction marker.
type producerEntry struct {
	ProducerBatch
	base, last int64
	millis     int64 // timestamp of the first record

	seenAt int64 // when this process appended or loaded the batch, in Unix milliseconds
	// copied is set if the batch was loaded or replicated. It may then have been produced long before seenAt.
	copied bool
}

// producerEntryOf returns the entry for f, or nil if its producer is not idempotent.
func producerEntryOf(f *record.Frame) *producerEntry {
	if f.Version != 2 || f.ProducerID < 0 {
		return nil
	}
	b, ok := producerBatch(*f)
	if !ok {
		return nil
	}
	first := f.BaseTimestamp
	if f.Attributes.LogAppendTime() {
		first = f.MaxTimestamp
	}
	return &producerEntry{ProducerBatch: b, base: f.BaseOffset, last: f.LastOffset, millis: first.UnixMilli()}
}

// producerTable holds the latest batches by producer ID. They determine the next sequence number and whether a
// transaction is open.
type producerTable map[int64][]producerEntry

func (t producerTable) add(b producerEntry) {
	all := t[b.ID]
	switch n := len(all); {
	case n > 0 && all[n-1].Epoch != b.Epoch:
		all = nil
	case n > 0 && all[n-1].Marker:
		all = all[:n-1]
	}
	all = append(all, b)
	if n := len(all); n > batchesPerProducer && !all[n-1].Marker || n > batchesPerProducer+1 {
		all = slices.Delete(all, 0, 1)
	}
	t[b.ID] = all
	if len(t) > 2*maxProducers {
		t.evictIdle()
	}
}

func (t producerTable) contains(id, base int64) bool {
	return slices.ContainsFunc(t[id], func(b producerEntry) bool { return b.base == base })
}

func (t producerTable) evictIdle() {
	latest := func(id int64) int64 { return t[id][len(t[id])-1].base }
	ids := slices.SortedFunc(maps.Keys(t), func(a, b int64) int { return cmp.Compare(latest(b), latest(a)) })
	for _, id := range ids[maxProducers:] {
		delete(t, id)
	}
}

// batches returns all entries in offset order.
func (t producerTable) batches() []producerEntry {
	all := slices.Concat(slices.Collect(maps.Values(t))...)
	slices.SortFunc(all, func(a, b producerEntry) int { return cmp.Compare(a.base, b.base) })
	return all
}

// producerState is a log's lazily loaded producer table.
type producerState struct {
	mu             sync.Mutex
	table          producerTable // nil until loaded; appends then keep it current
	snapshotOffset int64         // offset of the latest known snapshot, or 0

	// snapshotFiles has the offsets of the snapshot files, or is nil if they are unknown. It saves
	// each roll a listing of the directory. Log.writeMu guards it.
	snapshotFiles []int64
}

// addFrames updates the producer state with newly written batches. Log.writeMu must be held.
func (m *producerState) addFrames(frames []frameRef, now func() time.Time) {
	for i := range frames {
		r := &frames[i]
		if r.producer == nil {
			continue
		}
		m.mu.Lock()
		if m.table != nil {
			b := *r.producer
			b.base, b.last, b.seenAt = r.base, r.next-1, now().UnixMilli()
			m.table.add(b)
		}
		m.mu.Unlock()
	}
}

// reset replaces the table. A nil table is reloaded on next use.
func (m *producerState) reset(table producerTable) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.table, m.snapshotOffset = table, 0
}

func (m *producerState) loadedTable() producerTable {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.table
}

// ProducerBatches calls visit, in offset order, with each idempotent producer's latest batches and the marker that
// follows them, if any. A leader rebuilds its sequence numbers and open transactions from them.
//
// It returns the same errors as Reader.Next.
func (l *Log) ProducerBatches(visit func(b ProducerBatch, at Appended)) error {
	if l.format != record.V2 {
		return nil
	}
	if err := l.loadProducers(); err != nil {
		return err
	}
	l.producers.mu.Lock()
	all := l.producers.table.batches()
	l.producers.mu.Unlock()
	for _, b := range all {
		visit(b.ProducerBatch, Appended{BaseOffset: b.base, LastOffset: b.last, Timestamp: time.UnixMilli(b.millis)})
	}
	return nil
}

// minCopiedProducerIdle is how long a producer whose last batch was loaded or replicated is kept at least. Records may
// have any timestamp, so this leaves time for a retry after a restart or a failover.
const minCopiedProducerIdle = 15 * time.Minute

// ExpireProducers forgets the idempotent producers that have no open transaction and have not
// written for the given time, like Kafka's producer.id.expiration.ms. It returns their IDs. It does
// no I/O, and nothing if no producer state is loaded.
//
// A producer is idle from the append of its last batch. If that batch was loaded from disk or replicated, its timestamp
// counts instead once 15 minutes have passed.
func (l *Log) ExpireProducers(idle time.Duration) (expired []int64) {
	m := &l.producers
	m.mu.Lock()
	defer m.mu.Unlock()
	now, limit := l.opt.Now().UnixMilli(), idle.Milliseconds()
	isExpired := func(batches []producerEntry) bool {
		b := &batches[len(batches)-1]
		old := b.copied && b.millis <= now-limit && now-b.seenAt >= minCopiedProducerIdle.Milliseconds()
		return (old || now-b.seenAt >= limit) && (!b.Transactional || b.Marker)
	}
	for id, batches := range m.table {
		if isExpired(batches) {
			expired = append(expired, id)
		}
	}
	if len(expired) == 0 {
		return nil
	}
	// Build a new table, because a map never shrinks, and a segment roll may be reading the old one.
	kept := make(producerTable, len(m.table)-len(expired))
	for id, batches := range m.table {
		if !isExpired(batches) {
			kept[id] = batches
		}
	}
	m.table = kept
	slices.Sort(expired)
	return expired
}

// loadProducers loads the producer state if necessary. It blocks appends only at the end, to replay the batches that
// arrived while it was loading.
func (l *Log) loadProducers() error {
	for l.producers.loadedTable() == nil {
		v := l.view.Load()
		table, from := l.latestSnapshot(v.end)
		from, err := l.replayProducers(table, from, v.end)
		if err == nil {
			err = l.installProducers(table, from, v.truncations)
		}
		if err != nil && l.view.Load().truncations == v.truncations {
			return err
		}
	}
	return nil
}

// installProducers replays the batches appended during loading and installs the table, unless the log was truncated
// meanwhile.
func (l *Log) installProducers(table producerTable, from, truncations int64) error {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	if l.closed.Load() {
		return ErrClosed
	}
	if l.truncations != truncations {
		return nil
	}
	if _, err := l.replayProducers(table, from, l.view.Load().end); err != nil {
		return err
	}
	for _, batches := range table {
		last := &batches[len(batches)-1]
		last.seenAt, last.copied = l.opt.Now().UnixMilli(), true
	}
	l.producers.mu.Lock()
	defer l.producers.mu.Unlock()
	l.producers.table = table
	return nil
}

// producersAt returns the producer state as of the base offset of a segment.
func (l *Log) producersAt(offset int64) (producerTable, error) {
	if l.format != record.V2 {
		return nil, nil
	}
	table, from := l.latestSnapshot(offset)
	_, err := l.replayProducers(table, from, offset)
	return table, err
}

// replayProducers updates the producer table from the batches at offsets [from, to), and returns the offset reached.
//
// If it must skip unreadable batches below the log start offset, it clears the table. Stale sequence numbers would
// make the leader reject valid batches as out of order. Forgetting a producer avoids that, because an unknown producer
// may start at any sequence number.
func (l *Log) replayProducers(table producerTable, from, to int64) (int64, error) {
	r := Reader{log: l, next: from, includeDeleted: true}
	for r.NextOffset() < to {
		f, err := r.Next()
		if v := l.view.Load(); err != nil && r.next < v.start {
			clear(table)
			resume := v.start // the unreadable batch is below the log start offset, so continue from the log start
			if base := v.segments[0].base; r.next < base {
				resume = base
			}
			r.next, r.segment = resume, nil
			continue
		}
		if err == io.EOF {
			return to, nil // compaction removed the log's last offsets, so there is nothing more to replay
		}
		if err != nil {
			return r.NextOffset(), err
		}
		if b := producerEntryOf(&f); b != nil {
			table.add(*b)
		}
	}
	return r.NextOffset(), nil
}

// latestSnapshot returns the latest valid snapshot at or below limit and its offset, or an empty table and 0.
func (l *Log) latestSnapshot(limit int64) (producerTable, int64) {
	offsets, err := l.listSnapshots()
	if err != nil {
		l.opt.Logger.Info("cannot list producer snapshots", "dir", l.dir, "reason", err)
	}
	for _, offset := range slices.Backward(offsets) {
		if offset > limit {
			continue
		}
		table, err := l.loadSnapshot(offset)
		if err == nil {
			return table, offset
		}
		l.opt.Logger.Info("ignoring an unusable producer snapshot; rebuilding producer state from the log",
			"file", l.snapshotPath(offset), "reason", err)
	}
	return producerTable{}, 0
}

func (l *Log) snapshotPath(offset int64) string { return l.path(SegmentName(offset) + snapshotSuffix) }

// listSnapshots returns the offsets of all snapshot files, ascending.
func (l *Log) listSnapshots() (offsets []int64, err error) {
	names, err := l.fs.ReadDir(l.dir)
	for _, name := range names {
		if number, ok := strings.CutSuffix(name, snapshotSuffix); ok {
			if offset, err := strconv.ParseInt(number, 10, 64); err == nil && SegmentName(offset) == number {
				offsets = append(offsets, offset)
			}
		}
	}
	return offsets, err
}

// removeSnapshots deletes the snapshots above the given offset. The caller must fsync the directory.
func (l *Log) removeSnapshots(above int64) error {
	l.producers.snapshotFiles = nil
	offsets, err := l.listSnapshots()
	for _, offset := range offsets {
		if offset > above && err == nil {
			err = l.fs.Remove(l.snapshotPath(offset))
		}
	}
	return err
}

// SnapshotProducers writes a producer snapshot at the active segment's base offset if there is none. A segment roll
// does this automatically, but only if the producer state has been loaded since Open.
//
// It returns the same errors as Reader.Next.
func (l *Log) SnapshotProducers() error {
	v := l.view.Load()
	base := v.segments[len(v.segments)-1].base
	m := &l.producers
	m.mu.Lock()
	present := m.table != nil || m.snapshotOffset == base
	m.mu.Unlock()
	if present || len(v.segments) == 1 || l.format != record.V2 || l.adopted {
		return nil
	}
	table, from := l.latestSnapshot(base)
	if from < base {
		if _, err := l.replayProducers(table, from, base); err != nil {
			return err
		}
		l.writeMu.Lock()
		defer l.writeMu.Unlock()
		if l.closed.Load() || l.truncations != v.truncations {
			return nil // the log was closed or truncated meanwhile, so leave the snapshot to a later call
		}
		l.writeSnapshot(base, table)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.snapshotOffset = base
	return nil
}

// snapshotOnRoll writes a snapshot at a new segment's base offset if the producer state is loaded. l.writeMu must be
// held.
func (l *Log) snapshotOnRoll(base int64) {
	if table := l.producers.loadedTable(); table != nil && l.format == record.V2 {
		l.writeSnapshot(base, table)
	}
}

// writeSnapshot writes a snapshot and removes old ones. It does not fsync, because the checksum detects a torn write.
func (l *Log) writeSnapshot(offset int64, table producerTable) {
	var err error
	offsets := l.producers.snapshotFiles
	if offsets == nil {
		offsets, err = l.listSnapshots()
	}
	if err == nil {
		err = writeCache(l.fs, l.snapshotPath(offset), l.encodeSnapshot(offset, table))
	}
	offsets = slices.DeleteFunc(offsets, func(o int64) bool { return o == offset })
	for len(offsets) >= maxSnapshots && err == nil {
		err, offsets = l.fs.Remove(l.snapshotPath(offsets[0])), offsets[1:]
	}
	l.producers.snapshotFiles = append(offsets, offset)
	slices.Sort(l.producers.snapshotFiles)
	if err != nil {
		l.producers.snapshotFiles = nil
		l.opt.Logger.Warn("cannot write a producer snapshot; loading producer state will take longer",
			"dir", l.dir, "error", err)
	}
}

// epochBefore returns the leader epoch entry of the record before offset.
func (l *Log) epochBefore(offset int64) (epoch EpochStart) {
	for _, e := range *l.epochs.Load() {
		if e.Start < offset {
			epoch = e
		}
	}
	return epoch
}

func (l *Log) encodeSnapshot(offset int64, table producerTable) []byte {
	be, all, epoch := binary.BigEndian, table.batches(), l.epochBefore(offset)
	b := make([]byte, 0, snapshotHeader+len(all)*snapshotEntry+4)
	b = be.AppendUint32(b, snapshotMagic)
	b = be.AppendUint32(b, snapshotVersion)
	b = be.AppendUint64(b, l.id)
	b = be.AppendUint64(b, uint64(offset))
	b = be.AppendUint32(b, uint32(epoch.Epoch))
	b = be.AppendUint64(b, uint64(epoch.Start))
	b = be.AppendUint32(b, uint32(len(all)))
	for _, w := range all {
		b = be.AppendUint64(b, uint64(w.ID))
		b = be.AppendUint64(b, uint64(w.base))
		b = be.AppendUint64(b, uint64(w.last))
		b = be.AppendUint64(b, uint64(w.millis))
		b = be.AppendUint32(b, uint32(w.First))
		b = be.AppendUint32(b, uint32(w.Last))
		b = be.AppendUint16(b, uint16(w.Epoch))
		flags := uint16(0)
		if w.Transactional {
			flags |= 1
		}
		if w.Marker {
			flags |= 2
		}
		b = be.AppendUint16(b, flags)
	}
	return be.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// loadSnapshot reads a snapshot and verifies that it matches this log's ID and epoch history.
func (l *Log) loadSnapshot(offset int64) (producerTable, error) {
	be := binary.BigEndian
	const maxBytes = snapshotHeader + 4 + snapshotEntry*2*maxProducers*(batchesPerProducer+1)
	b, err := vfs.ReadFile(l.fs, l.snapshotPath(offset), maxBytes)
	if err != nil {
		return nil, err
	}
	if len(b) < snapshotHeader+4 || crc32.Checksum(b[:len(b)-4], castagnoli) != be.Uint32(b[len(b)-4:]) {
		return nil, fmt.Errorf("checksum mismatch in a producer snapshot of %d bytes", len(b))
	}
	epoch, entries := l.epochBefore(offset), b[snapshotHeader:len(b)-4]
	switch {
	case be.Uint32(b) != snapshotMagic || be.Uint32(b[4:]) != snapshotVersion:
		return nil, fmt.Errorf("the producer snapshot has an invalid magic number or version (want version %d)",
			snapshotVersion)
	case be.Uint64(b[8:]) != l.id || int64(be.Uint64(b[16:])) != offset ||
		int32(be.Uint32(b[24:])) != epoch.Epoch || int64(be.Uint64(b[28:])) != epoch.Start:
		return nil, fmt.Errorf("the producer snapshot does not match the log's ID or leader epoch at offset %d", offset)
	case int64(be.Uint32(b[36:]))*snapshotEntry != int64(len(entries)):
		return nil, fmt.Errorf("the producer snapshot declares %d batches, which does not match its %d bytes of entries",
			be.Uint32(b[36:]), len(entries))
	}
	table := producerTable{}
	for ; len(entries) > 0; entries = entries[snapshotEntry:] {
		flags := be.Uint16(entries[42:])
		table.add(producerEntry{
			base: int64(be.Uint64(entries[8:])), last: int64(be.Uint64(entries[16:])), millis: int64(be.Uint64(entries[24:])),
			ID:    int64(be.Uint64(entries)),
			First: int32(be.Uint32(entries[32:])), Last: int32(be.Uint32(entries[36:])), Epoch: int16(be.Uint16(entries[40:])),
			Transactional: flags&1 != 0, Marker: flags&2 != 0,
		})
	}
	return table, nil
}
