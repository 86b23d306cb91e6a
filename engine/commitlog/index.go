package commitlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"path/filepath"
	"sort"
	"strings"
	"time"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// indexEntry maps the base offset of a frame (a stored record batch) to its position in the segment file.
type indexEntry struct {
	base         int64 // base offset of the record batch
	position     int64 // byte position in the segment
	maxTimestamp int64 // max timestamp of all earlier frames in Unix nanoseconds, or MinInt64
}

// index is a segment's sparse offset, time and transaction index. Its file format is:
//
//	magic       uint32  "LBIX"
//	version     uint32  3
//	log         uint64  log ID, to reject another log's index
//	base        uint64  base offset of the segment
//	covered     uint64  number of segment bytes indexed
//	maxTime     int64   max timestamp in those bytes
//	next        uint64  next offset after those bytes
//	firstTime   int64   timestamp of the first batch, capped at the time of indexing
//	cappedTime  int64   max timestamp, capped in the same way
//	count       uint32
//	entries     count times {offset - base uint32, position uint32, maxTimestamp int64}
//	txnEvents   transaction boundaries up to the CRC, each {producer ID uint64, offset<<2 | kind uint64}
//	crc         uint32  CRC-32C of all preceding bytes
//
// The file is a cache. If it is missing, stale or corrupt, it is rebuilt from the segment.
type index struct {
	log      uint64
	base     int64
	entries  []indexEntry
	covered  int64 // bytes of the log file that have been indexed
	next     int64 // next offset after the indexed frames
	maxTime  int64 // max timestamp in Unix nanoseconds, or MinInt64 if empty
	interval int64 // bytes between entries

	// cappedTime is the segment's max timestamp for time-based retention. Each batch's timestamp is capped at the current
	// time when the batch is indexed, so that a future timestamp cannot delay the segment's deletion. A batch without a
	// timestamp also counts as that time.
	cappedTime int64
	// firstTime is the timestamp from which the segment's age is measured for segment.ms. It comes from the first batch,
	// and is capped so that it is not in the future.
	firstTime int64
	// firstIndexed is the time at which the batch that gave firstTime was indexed. It is not saved.
	firstIndexed int64

	now   func() time.Time
	clock int64 // most recent reading of the clock, in Unix nanoseconds

	txnEvents []txnEvent     // transaction boundaries, in offset order
	openTxns  map[int64]bool // producers with an open transaction in this segment; built lazily
	legacy    bool           // true if loaded from the older index file format, which does not list transaction boundaries
}

func newIndex(log uint64, base, interval int64, now func() time.Time) *index {
	return &index{
		log: log, base: base, next: base, maxTime: math.MinInt64, cappedTime: math.MinInt64, firstTime: math.MinInt64,
		clock: math.MinInt64, interval: interval, now: now,
	}
}

// noTimestamp is Kafka's timestamp -1, which means that a record has none, in nanoseconds.
const noTimestamp = -int64(time.Millisecond)

// maxTimestampOf returns the timestamp under which f is indexed, in Unix nanoseconds. It is MinInt64 for an empty batch
// without a timestamp, so that the gaps left by compaction or repair do not make a segment look new.
func maxTimestampOf(f *record.Frame) int64 {
	timestamp := record.Nanos(f.MaxTimestamp)
	if f.Count == 0 && timestamp == noTimestamp {
		return math.MinInt64
	}
	return timestamp
}

// add indexes the frame that follows the part of the segment indexed so far.
func (x *index) add(base, next int64, size int, timestamp int64) {
	if len(x.entries) == 0 || x.covered-x.entries[len(x.entries)-1].position >= x.interval {
		x.entries = append(x.entries, indexEntry{base: base, position: x.covered, maxTimestamp: x.maxTime})
	}
	x.covered += int64(size)
	x.next = next
	x.maxTime = max(x.maxTime, timestamp)
	if timestamp == noTimestamp {
		timestamp = math.MaxInt64 // capped to the current time below
	}
	if timestamp > x.cappedTime {
		if timestamp > x.clock { // x.clock caches the current time; refresh it before treating the timestamp as a future one
			x.clock = x.now().UnixNano()
		}
		x.cappedTime = max(x.cappedTime, min(timestamp, x.clock))
	}
	if x.firstTime == math.MinInt64 {
		x.firstTime, x.firstIndexed = x.cappedTime, x.clock
	}
}

func (x *index) addFrame(f *record.Frame, size int) {
	x.add(f.BaseOffset, f.NextOffset(), size, maxTimestampOf(f))
	if t := txnEventOf(f); t != nil {
		x.addTxnEvent(*t)
	}
}

// positionBefore returns the byte position of the last index entry that is not past a search target, or 0 if there is
// none. isPast reports whether an entry is past the target, and must be monotonic, as for sort.Search.
func (x *index) positionBefore(isPast func(indexEntry) bool) int64 {
	i := sort.Search(len(x.entries), func(i int) bool { return isPast(x.entries[i]) })
	if i == 0 {
		return 0
	}
	return x.entries[i-1].position
}

// rangeFor returns a frame-aligned byte range that contains offset. size is the readable size of the segment.
func (x *index) rangeFor(offset, size int64) (from, to int64) {
	i := sort.Search(len(x.entries), func(i int) bool { return x.entries[i].base > offset })
	to = size
	if i < len(x.entries) {
		to = min(size, x.entries[i].position)
	}
	if i > 0 {
		from = x.entries[i-1].position
	}
	return from, to
}

// entryFor returns the last entry at or before an offset.
func (x *index) entryFor(offset int64) indexEntry {
	i := sort.Search(len(x.entries), func(i int) bool { return x.entries[i].base > offset })
	if i == 0 {
		return indexEntry{base: x.base}
	}
	return x.entries[i-1]
}

// findPosition rounds a byte position in the segment down to the nearest batch that has an index entry.
func (x *index) findPosition(position int64) int64 {
	return x.positionBefore(func(e indexEntry) bool { return e.position > position })
}

// findTime returns a position at or before the first frame with a timestamp at or after t.
func (x *index) findTime(t int64) int64 {
	return x.positionBefore(func(e indexEntry) bool { return e.maxTimestamp >= t })
}

const (
	indexMagic     = 0x4c424958 // "LBIX"
	indexVersion   = 3
	indexHeader    = 68
	indexEntrySize = 16 // bytes per index entry; a stored transaction boundary has the same size
)

func (x *index) encode() []byte {
	be := binary.BigEndian
	b := make([]byte, 0, indexHeader+len(x.entries)*indexEntrySize+4)
	b = be.AppendUint32(b, indexMagic)
	b = be.AppendUint32(b, indexVersion)
	b = be.AppendUint64(b, x.log)
	b = be.AppendUint64(b, uint64(x.base))
	b = be.AppendUint64(b, uint64(x.covered))
	b = be.AppendUint64(b, uint64(x.maxTime))
	b = be.AppendUint64(b, uint64(x.next))
	b = be.AppendUint64(b, uint64(x.firstTime))
	b = be.AppendUint64(b, uint64(x.cappedTime))
	entries := x.entries
	// Omit entries whose relative offset does not fit in 32 bits. Readers then scan forward from the last stored entry.
	for len(entries) > 0 && entries[len(entries)-1].base-x.base > math.MaxUint32 {
		entries = entries[:len(entries)-1]
	}
	b = be.AppendUint32(b, uint32(len(entries)))
	for _, e := range entries {
		b = be.AppendUint32(b, uint32(e.base-x.base))
		b = be.AppendUint32(b, uint32(e.position))
		b = be.AppendUint64(b, uint64(e.maxTimestamp))
	}
	for _, t := range x.txnEvents {
		b = be.AppendUint64(b, uint64(t.producer))
		b = be.AppendUint64(b, uint64(t.offset)<<2|uint64(t.kind))
	}
	return be.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// decodeIndex decodes an index file and verifies that it matches the given log ID, base offset and segment size.
func decodeIndex(b []byte, log uint64, base, size, interval int64, now func() time.Time) (*index, error) {
	be := binary.BigEndian
	if len(b) < indexHeader+4 {
		return nil, fmt.Errorf("the segment index is truncated: %d bytes, need at least %d", len(b), indexHeader+4)
	}
	if sum := crc32.Checksum(b[:len(b)-4], castagnoli); sum != be.Uint32(b[len(b)-4:]) {
		return nil, fmt.Errorf("the segment index checksum does not match the file's content")
	}
	version := be.Uint32(b[4:])
	if be.Uint32(b) != indexMagic || version != indexVersion && version != indexVersion-1 {
		return nil, fmt.Errorf("bad index magic or version (want version %d)", indexVersion)
	}
	x := &index{
		log: be.Uint64(b[8:]), base: int64(be.Uint64(b[16:])), covered: int64(be.Uint64(b[24:])),
		maxTime: int64(be.Uint64(b[32:])), next: int64(be.Uint64(b[40:])), firstTime: int64(be.Uint64(b[48:])),
		cappedTime: int64(be.Uint64(b[56:])), interval: interval, now: now, clock: math.MinInt64,
		legacy: version < indexVersion,
	}
	n := int64(be.Uint32(b[64:]))
	events := int64(len(b)-indexHeader-4) - n*indexEntrySize
	if events < 0 || events%indexEntrySize != 0 || x.legacy && events > 0 {
		return nil, fmt.Errorf("the segment index size does not match its entry count %d", n)
	}
	if x.log != log || x.base != base || x.covered > size || x.covered < 0 || x.next < base {
		return nil, fmt.Errorf("the index file is stale or belongs to another segment: "+
			"it describes %d bytes from base offset %d", x.covered, x.base)
	}
	if x.cappedTime == noTimestamp {
		return nil, errors.New("the index was written by release 1.2 or earlier, " +
			"which dated records without a timestamp to 1969")
	}
	x.entries = make([]indexEntry, n)
	for i := range x.entries {
		e := b[indexHeader+i*indexEntrySize:]
		x.entries[i] = indexEntry{
			base: base + int64(be.Uint32(e)), position: int64(be.Uint32(e[4:])),
			maxTimestamp: int64(be.Uint64(e[8:])),
		}
		outOfOrder := i > 0 &&
			(x.entries[i].base <= x.entries[i-1].base || x.entries[i].position <= x.entries[i-1].position)
		if x.entries[i].position >= x.covered || outOfOrder {
			return nil, fmt.Errorf("segment index entry %d is out of order", i)
		}
	}
	for rest := b[indexHeader+n*indexEntrySize : len(b)-4]; len(rest) > 0; rest = rest[indexEntrySize:] {
		x.txnEvents = append(x.txnEvents, txnEvent{
			producer: int64(be.Uint64(rest)), offset: int64(be.Uint64(rest[8:]) >> 2), kind: txnEventKind(rest[15] & 3),
		})
	}
	return x, nil
}

// loadIndex reads an index file. After an error the index must be rebuilt.
func loadIndex(fsys vfs.FS, name string, log uint64, base, size, interval int64, now func() time.Time) (*index, error) {
	b, err := vfs.ReadFile(fsys, name, indexHeader+4+indexEntrySize*(size/20+1))
	if err != nil {
		return nil, err
	}
	return decodeIndex(b, log, base, size, interval, now)
}

// saveIndex writes an index file. A failure is only logged, because the index can be rebuilt.
func (l *Log) saveIndex(s *segment, x *index) {
	if err := writeCache(l.fs, s.indexPath(), x.encode()); err != nil {
		l.opt.Logger.Warn("cannot save the segment index; it will be rebuilt on demand", "segment", s.path, "error", err)
	}
}

// DropCaches removes the indexes and producer snapshots of a log that is about to be deleted. On a full disk, this
// frees space for the writes that must precede the deletion.
func DropCaches(fsys vfs.FS, dir string) {
	names, _ := orOS(fsys).ReadDir(dir) // best effort
	for _, name := range names {
		if strings.HasSuffix(name, indexSuffix) || strings.HasSuffix(name, snapshotSuffix) {
			_ = orOS(fsys).Remove(filepath.Join(dir, name))
		}
	}
}

// writeCache creates or overwrites an index or producer snapshot file without an fsync. Its checksum detects a torn
// write.
func writeCache(fsys vfs.FS, name string, data []byte) error {
	f, err := fsys.Open(name)
	if err != nil {
		if f, err = fsys.Create(name); err != nil {
			return err
		}
	}
	if err = f.Truncate(int64(len(data))); err == nil {
		_, err = f.WriteAt(data, 0)
	}
	return errors.Join(err, f.Close())
}
