package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
)

// A journal file is a sequence of records, each stored with one write and one fsync:
//
//	magic       uint32  "LBJR"
//	crc         uint32  CRC-32C of the rest of the record
//	size        uint32  size of the whole record
//	generation  uint64  distinguishes current records from stale ones in a reused file
//	entries, each:
//	  kind      uint8   0: data, 1: revoke the file's earlier entries
//	  name      uint16  length, then the path relative to the journal's directory
//	  at        uint64  position in the file
//	  data      uint32  length, then the bytes
const (
	recordMagic  = 0x4c424a52
	recordHeader = 20

	maxPartBytes = 1 << 30 // sanity limit on the size of a journal file that is read
)

type entry struct {
	name   string
	at     int64
	data   []byte
	revoke bool

	suspect bool // the entry was read from a corrupt part of the journal, so any field may be wrong
}

func beginRecord(buf []byte) []byte { return append(buf[:0], make([]byte, recordHeader)...) }

// appendEntry encodes e with the given data and appends it to buf.
func appendEntry(buf []byte, e entry, data []byte) []byte {
	be := binary.BigEndian
	kind := byte(0)
	if e.revoke {
		kind = 1
	}
	buf = be.AppendUint16(append(buf, kind), uint16(len(e.name)))
	buf = be.AppendUint64(append(buf, e.name...), uint64(e.at))
	return append(be.AppendUint32(buf, uint32(len(data))), data...)
}

// appendFileEntry appends to buf a journal entry that holds n bytes of file f, read from position e.at.
func appendFileEntry(buf []byte, e entry, f File, n int) ([]byte, error) {
	buf = appendEntry(buf, e, nil)
	binary.BigEndian.PutUint32(buf[len(buf)-4:], uint32(n))
	buf = slices.Grow(buf, n)[:len(buf)+n]
	got, err := f.ReadAt(buf[len(buf)-n:], e.at)
	if got < n {
		return buf, fmt.Errorf("reading %s to copy its unsynced bytes to the write-ahead journal: %w", e.name, errors.Join(err, io.ErrUnexpectedEOF))
	}
	return buf, nil
}

func endRecord(buf []byte, generation uint64) {
	be := binary.BigEndian
	be.PutUint32(buf, recordMagic)
	be.PutUint32(buf[8:], uint32(len(buf)))
	be.PutUint64(buf[12:], generation)
	be.PutUint32(buf[4:], crc32.Checksum(buf[8:], castagnoli))
}

// parseRecord verifies and decodes the record at the start of data.
func parseRecord(data []byte) (entries []entry, size int, generation uint64, ok bool) {
	be := binary.BigEndian
	if len(data) < recordHeader || be.Uint32(data) != recordMagic {
		return nil, 0, 0, false
	}
	n := int64(be.Uint32(data[8:]))
	if n < recordHeader || n > int64(len(data)) || crc32.Checksum(data[8:n], castagnoli) != be.Uint32(data[4:]) {
		return nil, 0, 0, false
	}
	entries, ok = parseEntries(data[recordHeader:n])
	return entries, int(n), be.Uint64(data[12:]), ok
}

// parseEntries decodes a record's body. ok is false if any entry is malformed.
func parseEntries(rest []byte) (entries []entry, ok bool) {
	be := binary.BigEndian
	for len(rest) > 0 {
		if len(rest) < 3 {
			return nil, false
		}
		e, name := entry{revoke: rest[0] == 1}, int(be.Uint16(rest[1:]))
		if rest = rest[3:]; len(rest) < name+12 {
			return nil, false
		}
		e.name, e.at = string(rest[:name]), int64(be.Uint64(rest[name:]))
		data := int64(be.Uint32(rest[name+8:]))
		if rest = rest[name+12:]; int64(len(rest)) < data || e.at < 0 || !filepath.IsLocal(filepath.FromSlash(e.name)) {
			return nil, false
		}
		e.data, rest = rest[:data:data], rest[data:]
		entries = append(entries, e)
	}
	return entries, true
}

func journalName(dir string, part int) string {
	return filepath.Join(dir, fmt.Sprintf("appends-%d.journal", part))
}

// JournalChecksum returns a checksum of the journal files in dir. It lets a process that does not
// hold the lock see whether the journal is being written.
func JournalChecksum(fsys FS, dir string) (uint32, error) {
	sum := crc32.New(castagnoli)
	for part := range 2 {
		f, err := fsys.OpenRead(journalName(dir, part))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return 0, err
		}

		_, err = io.Copy(sum, io.NewSectionReader(f, 0, maxPartBytes))
		f.Close()
		if err != nil {
			return 0, err
		}
	}
	return sum.Sum32(), nil
}

// ReplayJournal applies the write-ahead journal in dir to its files after a crash; see vfs.ReplayJournal.
func ReplayJournal(fsys FS, dir string) error { return ReplayDamagedJournal(fsys, dir, nil) }

// ReplayDamagedJournal replays the intact records of a write-ahead journal that may be corrupt. It calls report if it
// finds corruption. See vfs.ReplayDamagedJournal for details.
func ReplayDamagedJournal(fsys FS, dir string, report func(*JournalDamageError) error) error {
	if err := CheckJournalPresent(fsys, dir); err != nil {
		return err
	}
	j, err := readJournal(fsys, dir)
	if errors.Is(err, errUnidentifiedWrites) || (err == nil && j.corruption != nil) {
		// The operator learns of this corruption now, and may accept the loss by moving the journal files away. The marker
		// must not report their absence as a second loss.
		if err := clearMarker(fsys, dir); err != nil {
			return err
		}
	}
	if err != nil || j.newest < 0 {
		return err
	}
	flusher, err := OpenFlusher(fsys, dir)
	if err == nil {
		defer flusher.Close()
	}
	for batch := range slices.Chunk(slices.Collect(maps.Keys(j.writes)), maxSyncBatch) {
		if err := replayFiles(fsys, flusher, dir, batch, j.writes); err != nil {
			return fmt.Errorf("replaying the write-ahead journal in %s: %w", dir, err)
		}
	}
	if j.corruption == nil {
		return removeJournal(fsys, dir, j.newest)
	}
	if report != nil {
		if err := report(j.corruption); err != nil {
			return err
		}
	} else if j.corruption.mayLoseData() {
		return j.corruption
	}
	return quarantineJournal(fsys, dir, j.newest)
}

// journalContents is the parsed content of the write-ahead journal.
type journalContents struct {
	writes     map[string][]entry  // writes to replay, by relative path
	newest     int                 // index of the more recently written journal file; -1 if there is no journal
	corruption *JournalDamageError // nil if the journal is intact
}

func readJournal(fsys FS, dir string) (*journalContents, error) {
	j := &journalContents{newest: -1, writes: map[string][]entry{}}
	var parts [2]journalPart
	sizes := [2]int{-1, -1} // size of each journal file, or -1 if it does not exist
	for i := range parts {
		name := journalName(dir, i)
		data, err := ReadFile(fsys, name, maxPartBytes)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		sizes[i] = len(data)
		if err != nil {
			return nil, fmt.Errorf("reading the write-ahead journal: %w", err)
		}
		if err := parts[i].parseRecords(name, data); err != nil {
			return nil, err
		}
		if j.newest < 0 || parts[i].generation > parts[j.newest].generation {
			j.newest = i
		}
	}
	if j.newest < 0 {
		return j, nil
	}
	j.corruption = findTruncatedPart(dir, parts, sizes)
	// Ignore the older of the two journal files if its first record is corrupt. The crash happened just as the journal
	// began to overwrite that file, so its entries were already obsolete.
	if older := &parts[1-j.newest]; older.corruption != nil && older.corruption.Position == 0 && older.corruption.Mended == 0 {
		*older = journalPart{}
	}
	for _, p := range []*journalPart{&parts[1-j.newest], &parts[j.newest]} {
		j.corruption = j.corruption.merge(p.corruption)
		for _, e := range p.entries {
			j.addEntry(dir, e)
		}
	}
	return j, nil
}

// addEntry adds a write to those to replay, merging it with the file's previous write if they are adjacent. A revoke
// entry cancels the file's earlier writes. A write from a corrupt record is reported instead of replayed.
func (j *journalContents) addEntry(dir string, e entry) {
	all := j.writes[e.name]
	last := len(all) - 1
	switch {
	case e.name == markerName:
		return // releases up to 1.6 start each file with a write to the marker
	case e.revoke:
		delete(j.writes, e.name)
		if j.corruption != nil {
			j.corruption.dropFile(filepath.Join(dir, filepath.FromSlash(e.name)))
		}
		return
	case e.suspect:
		j.corruption.Doubtful = append(j.corruption.Doubtful, DoubtfulBytes{File: filepath.Join(dir, filepath.FromSlash(e.name)), At: e.at, Data: e.data})
		return
	case last >= 0 && all[last].at+int64(len(all[last].data)) == e.at:
		all[last].data = append(all[last].data, e.data...)
	default:
		all = append(all, e)
	}
	j.writes[e.name] = all
}

// replayFiles applies the entries to the named files and fsyncs them. It skips files that no longer exist.
func replayFiles(fsys FS, flusher Flusher, dir string, names []string, entries map[string][]entry) error {
	var files []File
	defer func() {
		for _, f := range files {
			_ = f.Close() // ignore the close error, because the fsync result decides whether the data is durable
		}
	}()
	for _, name := range names {
		f, err := fsys.Open(filepath.Join(dir, filepath.FromSlash(name)))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		files = append(files, f)
		// Write every entry, even if the file appears to have the data. After a failed fsync, that data may be only in the
		// page cache.
		for _, e := range entries[name] {
			if _, err := f.WriteAt(e.data, e.at); err != nil {
				return err
			}
		}
	}
	if flusher != nil && flusher.Flush(files) == nil {
		return nil
	}
	for _, f := range files {
		if err := f.Sync(); err != nil {
			return err
		}
	}
	return nil
}

// removeJournal deletes the marker and then the two files of the write-ahead journal, oldest first. A crash in between
// must not leave only the older file, because the newer one may cancel some of its entries.
func removeJournal(fsys FS, dir string, newest int) error {
	if err := clearMarker(fsys, dir); err != nil {
		return err
	}
	for _, part := range []int{1 - newest, newest} {
		if err := fsys.Remove(journalName(dir, part)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := fsys.SyncDir(dir); err != nil {
			return err
		}
	}
	return nil
}

// quarantineJournal adds ".damaged" to the names of the journal files, oldest first, so that they are kept for
// inspection but not replayed again.
func quarantineJournal(fsys FS, dir string, newest int) error {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, part := range []int{1 - newest, newest} {
		name := filepath.Base(journalName(dir, part))
		if !slices.Contains(names, name) {
			continue
		}
		kept := name + ".damaged"
		for i := 2; slices.Contains(names, kept); i++ {
			kept = fmt.Sprintf("%s.damaged-%d", name, i)
		}
		if err := fsys.Rename(filepath.Join(dir, name), filepath.Join(dir, kept)); err != nil {
			return err
		}
		if err := fsys.SyncDir(dir); err != nil {
			return err
		}
	}
	return nil
}
