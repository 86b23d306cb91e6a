package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/bits"
	"slices"
)

// This file handles invalid records in the journal (write-ahead log). A torn final write is harmless, because it was
// never acknowledged. An invalid record counts as corruption in two cases:
//
//   - Flipping one bit makes it valid. Replay locates that bit using the CRC and repairs the record.
//   - A valid record of the same generation follows it. Records are fsynced one at a time, so only the last can be torn.

// JournalDamageError reports corruption in the fsynced part of the write-ahead journal.
type JournalDamageError struct {
	File     string          // path of the corrupt journal file
	Position int64           // byte position of the first corrupt record
	Mended   int             // number of journal records that were repaired by correcting a single-bit error
	Doubtful []DoubtfulBytes // file writes that may be lost, because their journal records are corrupt beyond repair
	// Cut is true if the journal file was truncated. Its last records are lost, so it is unknown which data files are
	// missing writes.
	Cut bool
}

// DoubtfulBytes describes a file write that may be lost, because its record in the write-ahead journal is corrupt. The
// fields come from that record, so any of them may be wrong.
type DoubtfulBytes struct {
	File string
	At   int64
	Data []byte
}

func (e *JournalDamageError) Error() string {
	if e.Cut {
		return fmt.Sprintf("journal %s is truncated, so acknowledged writes may be lost; "+
			"%smove both journal files away", e.File, journalLossAdvice)
	}
	what := fmt.Sprintf("journal %s is corrupt at byte %d", e.File, e.Position)
	if len(e.Doubtful) == 0 {
		return what + ": a single-bit error was corrected from the checksum and no data was lost; check the disk"
	}
	files := map[string]bool{}
	for _, write := range e.Doubtful {
		files[write.File] = true
	}
	affected := e.Doubtful[0].File
	if others := len(files) - 1; others == 1 {
		affected += " and 1 other file"
	} else if others > 1 {
		affected += fmt.Sprintf(" and %d other files", others)
	}
	return what + ": acknowledged writes to " + affected + " may be lost; " +
		journalLossAdvice + "move both journal files away"
}

// merge combines two reports of journal corruption into one. Either report may be nil.
func (e *JournalDamageError) merge(other *JournalDamageError) *JournalDamageError {
	if e == nil || other == nil {
		if e == nil {
			return other
		}
		return e
	}
	e.Mended += other.Mended
	e.Cut = e.Cut || other.Cut
	return e
}

// mayLoseData reports whether acknowledged writes may be lost.
func (e *JournalDamageError) mayLoseData() bool { return e != nil && (e.Cut || len(e.Doubtful) > 0) }

// dropFile removes a data file from the list of possibly lost writes. It is called when the file turns out to have
// been fsynced after those writes.
func (e *JournalDamageError) dropFile(file string) {
	e.Doubtful = slices.DeleteFunc(e.Doubtful, func(d DoubtfulBytes) bool { return d.File == file })
}

var errUnidentifiedWrites = errors.New("acknowledged writes may be lost and the affected files cannot be identified")

// journalPart is the parsed content of one journal file.
type journalPart struct {
	entries    []entry
	generation uint64
	corruption *JournalDamageError
	truncated  bool // the journal file was truncated inside or immediately after a record
}

// parseRecords reads journal records until it reaches a torn write, unused space or a stale record from an earlier use
// of the file.
func (p *journalPart) parseRecords(name string, data []byte) error {
	for at := 0; ; {
		entries, size, generation, ok := parseRecord(data[at:])
		if !ok {
			if whole := correctSingleBit(data[at:]); whole != nil {
				if entries, size, generation, ok = parseRecord(whole); ok && (at == 0 || generation == p.generation) {
					p.markCorrupt(name, at).Mended++
				}
			}
		}
		if ok && at > 0 && generation != p.generation {
			return nil
		}
		if !ok {
			if size, generation = p.skipCorruptRecord(data[at:]); size == 0 {
				p.truncated = p.isTruncated(data[at:])
				return nil
			}
			if entries, ok = parseSuspectEntries(data[at : at+size]); !ok {
				return fmt.Errorf("journal %s is corrupt at byte %d, so %w; "+
					"%smove both journal files away", name, at, errUnidentifiedWrites, journalLossAdvice)
			}
			_ = p.markCorrupt(name, at)
		}
		p.entries, p.generation = append(p.entries, entries...), generation
		at += size
	}
}

// isTruncated reports whether the bytes after the last valid record show that the journal file was truncated.
func (p *journalPart) isTruncated(rest []byte) bool {
	be := binary.BigEndian
	// An intact journal file has preallocated space after every record, except that revoke entries
	// may fill it. If the file ends right after another record, it was truncated.
	if len(rest) < recordHeader {
		endsWithRevoke := len(p.entries) > 0 && p.entries[len(p.entries)-1].revoke
		return p.generation > 0 && !endsWithRevoke
	}
	generation := be.Uint64(rest[12:])
	return be.Uint32(rest) == recordMagic && generation == max(p.generation, 1) && int64(be.Uint32(rest[8:])) > int64(len(rest))
}

// findTruncatedPart returns an error if one of the write-ahead journal's two files was truncated or zeroed. Both are
// preallocated to the same size, so once any record exists, a shorter file must have been truncated. They are written
// in turn, so once both have been used, a file without records must have been zeroed.
func findTruncatedPart(dir string, parts [2]journalPart, sizes [2]int) *JournalDamageError {
	// The two journal files are preallocated to the same size, file 0 first. A crash can therefore leave file 1 shorter,
	// but a shorter file 0 means truncation.
	if sizes[0] >= 0 && sizes[1] >= 0 && sizes[0] < max(sizes[1], recordHeader) {
		return &JournalDamageError{File: journalName(dir, 0), Position: int64(sizes[0]), Cut: true}
	}
	for i, p := range parts {
		size, other := sizes[1-i], parts[1-i].generation
		shorter := sizes[i] < size && max(p.generation, other) > 0
		zeroed := size >= 0 && p.generation == 0 && p.corruption == nil && other > 1
		if p.truncated || sizes[i] >= 0 && (shorter || zeroed) {
			return &JournalDamageError{File: journalName(dir, i), Position: int64(sizes[i]), Cut: true}
		}
	}
	return nil
}

// markCorrupt returns this journal file's corruption report, creating it with the given position on the first call.
func (p *journalPart) markCorrupt(name string, at int) *JournalDamageError {
	if p.corruption == nil {
		p.corruption = &JournalDamageError{File: name, Position: int64(at)}
	}
	return p.corruption
}

// parseSuspectEntries decodes the entries of a corrupt journal record and marks them as suspect. It succeeds only if
// all of them are data writes, because a revoke entry with a corrupt file name could cancel the wrong file's writes.
func parseSuspectEntries(record []byte) (entries []entry, ok bool) {
	if len(record) < recordHeader {
		return nil, false
	}
	entries, ok = parseEntries(record[recordHeader:])
	for i := range entries {
		ok = ok && !entries[i].revoke && len(entries[i].data) > 0
		entries[i].suspect = true
	}
	return entries, ok
}

// maxCorrectableBytes is the largest record size for which single-bit error correction is attempted. No valid record
// is larger.
const maxCorrectableBytes = 16 << 20

// correctSingleBit returns a corrected copy of the record at the start of data, or nil if no single-bit change makes
// it valid.
func correctSingleBit(data []byte) []byte {
	be := binary.BigEndian
	if len(data) < recordHeader || bits.OnesCount32(be.Uint32(data)^recordMagic) > 1 {
		return nil
	}
	stored, size := be.Uint32(data[4:]), be.Uint32(data[8:])
	withSize := func(n uint32) []byte {
		if n < recordHeader || int64(n) > int64(len(data)) || n > maxCorrectableBytes {
			return nil
		}
		record := bytes.Clone(data[:n])
		be.PutUint32(record, recordMagic)
		be.PutUint32(record[8:], n)
		return record
	}
	if record := withSize(size); record != nil {
		sum := crc32.Checksum(record[8:], castagnoli)
		if bits.OnesCount32(sum^stored) <= 1 { // the payload is intact; only the magic number or the stored CRC is corrupt
			be.PutUint32(record[4:], sum)
			return record
		}
		if at, bit, found := FindFlippedBit(sum^stored, len(record)-8); found {
			record[8+at] ^= 1 << bit
			return record
		}
	}
	for bit := range 32 {
		if record := withSize(size ^ 1<<bit); record != nil && crc32.Checksum(record[8:], castagnoli) == stored {
			return record
		}
	}
	return nil
}

// FindFlippedBit locates a single-bit error in n bytes, given the XOR of their stored and computed CRC-32C.
func FindFlippedBit(difference uint32, n int) (at int, bit uint, found bool) {
	var changes [8]uint32 // CRC difference caused by flipping each bit of the current byte
	for b := range changes {
		changes[b] = castagnoli[1<<b]
	}
	for at = n - 1; at >= 0; at-- {
		for b, c := range changes {
			if c == difference {
				return at, uint(b), true
			}
			changes[b] = castagnoli[byte(c)] ^ c>>8
		}
	}
	return 0, 0, false
}

// skipCorruptRecord returns the distance in bytes to the next valid record that is not stale, and that record's
// generation. The distance is 0 if there is no such record.
func (p *journalPart) skipCorruptRecord(data []byte) (size int, generation uint64) {
	magic := binary.BigEndian.AppendUint32(nil, recordMagic)
	from := 1
	if len(data) >= recordHeader && bytes.HasPrefix(data, magic) {
		if n := int64(binary.BigEndian.Uint32(data[8:])); n >= recordHeader && n <= int64(len(data)) {
			from = int(n) // skip the payload, which could itself look like a record
		}
	}
	for at := from; at < len(data); at++ {
		next := bytes.Index(data[at:], magic)
		if next < 0 {
			break
		}
		at += next
		_, size, generation, ok := parseRecord(data[at:])
		// Journal files are reused, so ignore leftover records, which have an older generation number. If the file's
		// generation is not known yet (0), accept any valid record.
		if ok && (generation == p.generation || p.generation == 0) {
			return at, generation
		}
		if ok {
			at += size - 1
		}
	}
	return 0, 0
}
