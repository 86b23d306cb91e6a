package kafkadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/node"
	"logbook/engine/vfs"
)

// writtenUntilFile, in Logbook's data directory, holds a time in Unix milliseconds. Logbook's groups
// include every position that Kafka's files had received by then.
//
// The time advances before each write-back, so after a crash Logbook's own positions win. A later
// record was written by Kafka, or by a Logbook whose directory has since been lost or replaced with
// an older copy, and is imported.
const writtenUntilFile = "kafka-written-until"

// BeginImport prepares Changes and ShareChanges. Call it before a broker opens Logbook's data
// directory, and call EndImport once the broker has stored all the changes.
//
// Errors: *LayoutError, *commitlog.CorruptionError.
func (k *WriteBack) BeginImport(data string) (err error) {
	k.mu.Lock()
	defer k.mu.Unlock()

	if k.shares, err = k.dir.readShareState(k.groups); err != nil {
		return err
	}

	k.writtenUntilPath = filepath.Join(data, writtenUntilFile)
	until := time.UnixMilli(0)
	if k.hasCoordinator {
		if until, err = readWrittenUntil(data); err != nil {
			return err
		}
	}

	// Once Logbook has written a commit, the order of the log shows that Kafka's are newer.
	k.staleUntil = until
	for _, g := range k.groups {
		for _, s := range g.offsets {
			if s.byLogbook {
				k.staleUntil = time.Time{}
			}
		}
	}

	// Saved now, since an import that is interrupted writes to Logbook's groups.
	return k.saveWrittenUntil(until)
}

// EndImport records that Logbook's groups include all the positions in Kafka's files.
func (k *WriteBack) EndImport() error {
	k.mu.Lock()
	defer k.mu.Unlock()

	until := k.writtenUntil
	for _, g := range k.groups {
		for _, s := range g.offsets {
			until = later(until, s.Time)
		}
	}
	for _, s := range k.shares {
		until = later(until, s.Time)
	}
	return k.saveWrittenUntil(until)
}

// beginWrite returns the time for the records of a write-back. It rises even if the clock does not.
func (k *WriteBack) beginWrite(now time.Time) (time.Time, error) {
	at := later(time.UnixMilli(now.UnixMilli()), k.writtenUntil.Add(time.Millisecond))
	return at, k.saveWrittenUntil(at)
}

func (k *WriteBack) saveWrittenUntil(at time.Time) error {
	err := vfs.WriteFileAtomic(vfs.OS, k.writtenUntilPath, fmt.Appendln(nil, at.UnixMilli()))
	if err == nil {
		k.writtenUntil = at
	}
	return err
}

func readWrittenUntil(data string) (time.Time, error) {
	file := filepath.Join(data, writtenUntilFile)
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) { // release 1.5 and earlier have no such file
		return lastGroupWrite(data), nil
	}

	var millis int64
	if err == nil {
		millis, err = strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	}
	if err != nil {
		reason := fmt.Sprintf("%v; delete the file, which loses no committed offset", err)
		return time.Time{}, &LayoutError{Path: file, Reason: reason}
	}
	return time.UnixMilli(millis), nil
}

// lastGroupWrite returns the time of the last record in Logbook's own offsets topic. It skips what
// it cannot read, which the broker reports.
func lastGroupWrite(data string) time.Time {
	last := time.UnixMilli(0)
	dir := filepath.Join(data, node.TopicsDir, groupsTopic)
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		l, err := commitlog.OpenReadOnly(nil, filepath.Join(dir, e.Name()), 0)
		if err != nil {
			continue
		}

		for r, err := range l.Records(l.StartOffset()) {
			if err != nil {
				break
			}
			last = later(last, r.Timestamp)
		}
		_ = l.Close() // read-only, so a failed close loses nothing
	}
	return last
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
