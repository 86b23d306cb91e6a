package disk

import (
	"errors"
	"io/fs"
	"maps"
)

// releasePart clears the in-memory bookkeeping for a journal file that is being reused or removed. The journal is a
// write-ahead log that alternates between two files, called parts 0 and 1.
func (j *Journal) releasePart(part int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, t := range j.tracked {
		t.mu.Lock()
		t.inPart[part] = false
		if !t.inPart[1-part] {
			t.journaledEnd = 0
			j.untrackIfIdle(t)
		}
		t.mu.Unlock()
	}
	maps.DeleteFunc(j.uncheckpointed, func(t *trackedFile, _ bool) bool { return !t.awaitsCheckpoint() })
}

// checkpointPart fsyncs every data file that has writes recorded in the given write-ahead journal file (part 0 or 1).
// After that, the journal file is not needed for recovery and can be reused.
func (j *Journal) checkpointPart(part int) error {
	j.mu.Lock()
	var all []*trackedFile
	for _, t := range j.tracked {
		t.mu.Lock()
		if t.inPart[part] && t.needsCheckpoint {
			all = append(all, t)
		}
		t.mu.Unlock()
	}
	j.mu.Unlock()
	return j.syncFiles(all)
}

// maxSyncBatch is the maximum number of files to fsync in one batch. It bounds the file descriptors used to checkpoint
// or replay the write-ahead journal.
const maxSyncBatch = 256

// syncFiles fsyncs files in batches of maxSyncBatch.
func (j *Journal) syncFiles(all []*trackedFile) error {
	for len(all) > 0 {
		batch := all[:min(len(all), maxSyncBatch)]
		all = all[len(batch):]
		if err := j.syncBatch(batch); err != nil {
			return err
		}
	}
	return nil
}

func (j *Journal) syncBatch(batch []*trackedFile) error {
	var files, opened []File
	var tracked []*trackedFile
	var writes []int
	defer func() {
		for _, f := range opened {
			_ = f.Close() // ignore the close error, because the fsync result decides whether the data is durable
		}
	}()
	for _, t := range batch {
		n, failed := t.status()
		if failed != nil {
			return failed
		}
		f := t.anyHandle()
		if f == nil {
			var err error
			if f, err = j.FS.Open(t.path()); errors.Is(err, fs.ErrNotExist) {
				continue // the file was deleted in the meantime, so there is nothing to fsync
			} else if err != nil {
				return err
			}
			opened = append(opened, f)
		}
		files, tracked, writes = append(files, f), append(tracked, t), append(writes, n)
	}
	// Flush all files together, which makes the individual fsyncs below fast. Ignore an error, because those fsyncs
	// report it.
	_ = j.checkpointFlusher.Flush(files)
	for i, f := range files {
		err := f.Sync()
		if errors.Is(err, fs.ErrClosed) { // another goroutine closed this handle in the meantime
			err = j.syncByName(tracked[i].path())
		}
		if err != nil && !errors.Is(err, ErrRemoved) {
			tracked[i].markFailed(err)
			return err
		}
		tracked[i].markSynced(writes[i])
	}
	return nil
}

func (j *Journal) syncByName(name string) error {
	f, err := j.FS.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

func (t *trackedFile) awaitsCheckpoint() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.needsCheckpoint
}

func (t *trackedFile) anyHandle() File {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.handles) == 0 {
		return nil
	}
	return t.handles[0].File
}

func (t *trackedFile) markFailed(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.syncErr = err
}

// status returns how many times the file has been modified, and the error of an earlier failed fsync, if any.
func (t *trackedFile) status() (writes int, failed error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.writes, t.syncErr
}

// markSynced marks the file clean after a successful fsync. The argument is the file's write count from before the
// fsync. If more writes have happened since, the file stays dirty. A failed file keeps depending on the journal.
func (t *trackedFile) markSynced(writes int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.writes == writes && t.syncErr == nil {
		t.markClean()
		t.needsCheckpoint = false
	}
}
