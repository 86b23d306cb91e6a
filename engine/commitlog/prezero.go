package commitlog

// An fsync is slower when the write needed new disk blocks, because the file system must also persist the allocation.
// For a write of a few kilobytes, that takes about a third of the time. A log with small fsynced appends therefore
// allocates many blocks at once, by writing zeros past its last record. The file's content does not change, since that
// space already reads as zeros.
const (
	// maxPrezeroGroup is the size in bytes above which a group commit writes no zeros, because only small writes benefit.
	maxPrezeroGroup = 32 << 10
	// minPrezeroBytes is the smallest write of zeros that is worthwhile.
	minPrezeroBytes = 16 << 10
	// maxPrezeroBytes is the largest write of zeros. The write is also limited to a quarter of the data in the active
	// segment, so that thousands of small logs do not waste space.
	maxPrezeroBytes = 256 << 10
)

var prezeroBuf [maxPrezeroBytes]byte

// prezero allocates disk blocks by writing zeros past the last record. It does nothing if the pending appends fit
// in the blocks already allocated. l.writeMu must be held.
func (l *Log) prezero(group *commitGroup) {
	s, n := l.active, int64(group.bytes)
	zeros := min(maxPrezeroBytes, s.size/4)
	fits := s.size+n <= s.zeroedEnd
	if n > maxPrezeroGroup || zeros < minPrezeroBytes || fits || s.size+n+zeros > s.allocated {
		return
	}
	if l.opt.Sync != SyncAlways || l.opt.Unsynced != nil && l.opt.Unsynced().Age > 0 {
		return
	}
	// Ignore a failure to write the zeros. If the disk is failing, the append that follows reports it.
	if _, err := s.file.WriteAt(prezeroBuf[:zeros], s.size); err == nil {
		s.zeroedEnd = s.size + zeros
	}
}
