package commitlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Inspect and PlanRepair take no lock, so the log may be live: a writer may change it while they
// read it. Three rules keep them from reporting such a change as corruption:
//
//   - They list the segments after reading the checkpoint and the sync mark, so the list has every
//     segment that those files name.
//   - They read an invalid frame in the active segment again, because it may have been an append in
//     progress. The log then ends before that frame.
//   - If the checkpoint or the sync mark changes during a scan, they report a problem only if the
//     next scan finds it too. That covers retention, truncation and a new leader epoch.
//
// Retention and compaction can outlast any number of scans, so a scan also checks whether they
// explain a missing or resized segment. A scan is repeated if a merge has replaced a segment that it
// listed. replayView deals with the journal of a running broker.
//
// A false report remains possible while a partition is being created, deleted, or truncated and
// rewritten. It is also possible in formats 0 and 1 if records stay unsynced for longer than
// syncGrace, and outside Linux if a write stalls for longer than writeGrace.

// maxScans is how often a log is scanned before it counts as changing too quickly to be checked.
const maxScans = 20

// The time that an append on a real disk gets to finish.
const (
	writeGrace = 100 * time.Millisecond
	syncGrace  = time.Second // in a legacy format, whose frames count only after their fsync
)

// scanUntilStable calls scan until the problems that it finds, if any, cannot be due to a writer.
// It returns the error of the last call.
func scanUntilStable(fsys vfs.FS, dir string, scan func() (problems []string, err error)) error {
	var previous []string
	isNew := func(problem string) bool { return !slices.Contains(previous, problem) }

	for range maxScans {
		before := readMetadataFiles(fsys, dir)
		problems, err := scan()
		changed := readMetadataFiles(fsys, dir) != before

		switch {
		case isShortRead(err), changed && isMissingSegment(err), errors.Is(err, errMerged):
			continue // the writer has shortened, deleted or merged a segment
		case errors.Is(err, fs.ErrNotExist):
			problems = append(problems, err.Error()) // an earlier truncation may be unfinished
		case !changed:
			return err
		}

		if !slices.ContainsFunc(problems, isNew) {
			return err
		}
		previous = problems
	}
	return fmt.Errorf("commitlog: the log in %s changed during each of %d scans, so it was not "+
		"checked; try again, or stop its writer first", dir, maxScans)
}

// readMetadataFiles returns the contents of a log's checkpoint and sync mark. It leaves it to the
// scan to report a file that cannot be read.
func readMetadataFiles(fsys vfs.FS, dir string) (contents [2]string) {
	for i, name := range []string{checkpointName, markName} {
		data, _ := vfs.ReadFile(fsys, filepath.Join(dir, name), maxMetaBytes)
		contents[i] = string(data)
	}
	return contents
}

func isShortRead(err error) bool {
	return !isCorruption(err) && (errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF))
}

func isMissingSegment(err error) bool {
	e, ok := errors.AsType[*fs.PathError](err)
	return ok && errors.Is(e, fs.ErrNotExist) && filepath.Ext(e.Path) == logSuffix
}

// isExpired reports whether the checkpoint, as it is now, says that a segment is to be deleted.
func (l *Log) isExpired(base int64) bool {
	var c checkpoint
	err := readMetaFile(l.fs, l.path(checkpointName), &c)
	return err == nil && base < c.First
}

// errMerged ends a scan that a merge has overtaken.
var errMerged = errors.New("commitlog: segments were merged during the scan")

// wasMerged reports whether a merge has by now replaced one of the given segments.
func (l *Log) wasMerged(bases []int64) bool {
	var c checkpoint
	if err := readMetaFile(l.fs, l.path(checkpointName), &c); err != nil || c.validate() != nil {
		return false
	}
	_, replaced, err := l.resolveMerges(&c, bases)
	return err == nil && len(replaced) > 0
}

// listLiveSegments is like listSegments, but leaves no gap if segments roll meanwhile. A single
// listing of a directory can miss a new file and yet include a newer one.
func (l *Log) listLiveSegments() ([]int64, error) {
	first, err := l.listSegments()
	if err != nil || len(first) == 0 {
		return nil, err
	}
	newest := first[len(first)-1]

	bases, err := l.listSegments()
	return slices.DeleteFunc(bases, func(base int64) bool { return base > newest }), err
}

// awaitAppend reports whether isDone returns true within grace of the last write to a segment. It
// waits only on a real disk.
func awaitAppend(fsys vfs.FS, segment string, grace time.Duration, isDone func() bool) bool {
	deadline := time.Now()
	if fsys == vfs.OS {
		if info, err := os.Stat(segment); err == nil {
			age := max(0, time.Since(info.ModTime()))
			deadline = deadline.Add(grace - age)
		}
	}

	for !isDone() {
		if !time.Now().Before(deadline) {
			return false
		}
		time.Sleep(10 * time.Millisecond)
	}
	return true
}

// rereadFrame returns the frame that is now at a position of a segment, or nil if it is invalid or
// cannot be read.
func rereadFrame(file vfs.File, format record.Format, position int64) *record.Frame {
	// On Linux, a read can see half of a write, but a seek for data waits for that write to end.
	if _, err := file.NextData(position); err != nil {
		return nil
	}
	size, err := file.Size()
	if err != nil {
		return nil
	}

	sc := scanner{window: pointWindow}
	sc.reset(file, format, position, max(position, size))
	frame, err := sc.next()
	if err != nil {
		return nil
	}
	return frame
}
