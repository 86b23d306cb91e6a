package commitlog

import (
	"logbook/engine/vfs"
)

// These functions distinguish a torn write, which a crash left incomplete, from corruption.
//
// A disk writes each sector completely or not at all, and unwritten space at the log end reads as zeros. A write torn
// by a power failure therefore has a run of zeros up to a sector boundary. If only the process was killed, the first
// part of the write is present and zeros follow it.

// sectorBytes is the smallest unit that a disk writes atomically.
const sectorBytes = 512

// hasZeroedSector reports whether b, located at the given file position, contains a sector that a crash may have left
// unwritten.
func hasZeroedSector(b []byte, position int64) bool {
	for at := 0; at < len(b); {
		end := at + int(sectorBytes-(position+int64(at))%sectorBytes)
		if end > len(b) {
			return false // only part of the last sector is in b, so it cannot be checked
		}
		if trimZeros(b[at:end]) == 0 {
			return true
		}
		at = end
	}
	return false
}

// mayBeTorn reports whether a crash could explain the invalid bytes [from, to), given that an intact frame follows
// them.
func mayBeTorn(f vfs.File, from, to int64) (bool, error) {
	buf := make([]byte, min(to-from, scanWindow))
	for at := from; at < to; {
		n, err := f.ReadAt(buf[:min(int64(len(buf)), to-at)], at)
		if n == 0 {
			return false, err
		}
		whole := int64(n)
		if at+whole < to { // leave a partial sector to the next read
			whole -= (at + whole) % sectorBytes
		}
		if hasZeroedSector(buf[:whole], at) {
			return true, nil
		}
		at += whole
	}
	return false, nil
}
