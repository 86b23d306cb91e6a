package plug

import (
	"encoding/binary"
	"fmt"
	"slices"

	"logbook/engine/commitlog"
	"logbook/engine/commitlog/logtest"
	"logbook/engine/lab"
	"logbook/engine/record"
	"logbook/engine/vfs"
	"logbook/tutorials/grade"
	"logbook/tutorials/internal/graded"
)

// IndexLookup has the engine store 1,000 flights with an index entry every indexBytes. It then reads each flight by
// searching the engine's index with lesson 02's lookup, and scanning the engine's log file from the result.
func IndexLookup(find func(entries []logtest.Entry, offset int64) int64, indexBytes int64) Verdict {
	return Judge(find, graded.Experiment(find, grade.IndexLookup, func(name string) Verdict {
		const stored = 1000
		disk := vfs.NewMem()
		log := lab.Must(commitlog.Open("log", commitlog.Options{FS: disk, IndexBytes: indexBytes, Sync: commitlog.SyncOS, SegmentBytes: 1 << 20}))
		for _, flight := range lab.Departures(0, stored) {
			lab.Must(log.Append(flight))
		}
		lab.Check(log.Close())
		file := lab.Must(vfs.ReadFile(disk, "log/"+firstSegment, 1<<20))
		entries := decodeIndex(lab.Must(vfs.ReadFile(disk, "log/"+commitlog.SegmentName(0)+".index", 1<<20)))

		var failures []string
		var scanned, detours int64
		for offset := range int64(stored) {
			call := fmt.Sprintf("%s(entries, %d)", name, offset)
			position := Call(call, func() int64 { return find(slices.Clone(entries), offset) })
			if position < 0 || position > int64(len(file)) {
				Stop("%s returns %d, which is outside the log file of %d bytes", call, position, len(file))
			}
			n, problem := scan(file[position:], offset)
			if problem != "" {
				failures = append(failures, fmt.Sprintf("offset %d: byte %d %s", offset, position, problem))
			}
			if slices.ContainsFunc(entries, func(e logtest.Entry) bool { return e.Position > position && e.Base <= offset }) {
				detours++
			}
			scanned += n
		}
		Notef("the log has %d bytes, and its index %d entries", len(file), len(entries))
		if len(failures) > 0 {
			Notef("%s", failures[0])
			return Damage("%d of %d stored flights cannot be read", len(failures), stored)
		}
		if detours > 0 {
			return Damage("every flight is found, but %d reads start too early; the average read scans %d bytes", detours, scanned/stored)
		}
		return OK("every flight is found; the average read scans %d bytes", scanned/stored)
	}))
}

// scan parses batches until it has read the one with the offset. It returns the number of bytes read, or why it failed.
func scan(data []byte, offset int64) (n int64, problem string) {
	for {
		frame, err := record.V2.Parse(data[n:])
		switch {
		case n == int64(len(data)), err == nil && frame.BaseOffset > offset:
			return n, "is past the record"
		case err != nil:
			return n, "is in the middle of a frame"
		}
		n += int64(len(frame.Bytes))
		if frame.NextOffset() > offset {
			return n, ""
		}
	}
}

// decodeIndex returns the entries of a first segment's index file, whose layout package commitlog documents. It leaves
// out the entry for position 0, as the exercise does.
func decodeIndex(file []byte) (entries []logtest.Entry) {
	const countAt, entriesAt, entrySize = 64, 68, 16
	be := binary.BigEndian
	for i := range be.Uint32(file[countAt:]) {
		e := file[entriesAt+i*entrySize:]
		entries = append(entries, logtest.Entry{Base: int64(be.Uint32(e)), Position: int64(be.Uint32(e[4:]))})
	}
	return entries[1:]
}
