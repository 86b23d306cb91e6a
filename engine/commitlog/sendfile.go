package commitlog

import (
	"sort"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// LocateFrames finds record batches (frames) in a segment file without reading them, for use with sendfile. c.Section
// gives their byte range, and the caller must call c.Free. The receiver must verify the checksums, because
// LocateFrames does not detect corruption on disk.
//
// If ok is false, fall back to ReadFrames. That happens if sendfile is unavailable, the log has a legacy format or was
// imported from Apache Kafka, no index entry starts at fromOffset, the batches total less than minBytes, or this
// process has neither written nor verified them.
func (l *Log) LocateFrames(fromOffset, limit int64, minBytes, maxBytes int) (c Chunk, ok bool) {
	v := l.view.Load()
	inRange := v.start <= fromOffset && fromOffset < min(limit, v.end)
	if !inRange || l.format != record.V2 || l.adopted || l.compacted.Load() {
		return c, false
	}
	s, size, bound := v.segmentOf(fromOffset)
	var at, end, next int64
	err := s.withIndex(l, size, func(x *index) {
		at, end, next = x.frameSpan(fromOffset, min(limit, bound), size, bound, int64(maxBytes))
	})
	if err != nil || end-at < int64(minBytes) || !s.createdHere && end > s.verifiedEnd.Load() {
		return c, false
	}
	section := vfs.OpenSection(s.file, at, end-at)
	if section == nil {
		return c, false
	}
	return Chunk{Base: fromOffset, Next: next, Epoch: l.epochAt(fromOffset), section: section, unread: int(end - at)}, true
}

// markVerified records that the checksums in the byte range [from, to) have been verified. The segment tracks only one
// verified range, which starts at byte 0, so a range that would leave a hole is ignored.
func (s *segment) markVerified(from, to int64) {
	if read := s.verifiedEnd.Load(); from <= read && to > read {
		s.verifiedEnd.CompareAndSwap(read, to) // if another reader wins, the range is just verified again later
	}
}

// frameSpan converts the offset range [from, limit) to a byte range [at, end) of the segment file. The result covers
// only whole batches and at most maxBytes. It is empty if the starting offset has no index entry.
//
// size is the segment's readable size, and bound is its end offset. next is the offset after the last batch returned.
func (x *index) frameSpan(from, limit, size, bound, maxBytes int64) (at, end, next int64) {
	i := sort.Search(len(x.entries), func(i int) bool { return x.entries[i].base >= from })
	if i == len(x.entries) || x.entries[i].base != from || x.entries[i].position >= size {
		return 0, 0, from
	}
	at = x.entries[i].position
	if size-at <= maxBytes && bound <= limit {
		return at, size, bound
	}
	rest := x.entries[i:]
	k := sort.Search(len(rest), func(k int) bool {
		e := rest[k]
		return e.position-at > maxBytes || e.base > limit || e.position > size
	}) - 1
	return at, rest[k].position, rest[k].base
}
