package disk

import (
	"sync"
	"sync/atomic"
)

// syncBatcher coalesces concurrent fsyncs into one flush. Creating a thousand logs then takes a few file system
// commits instead of several per log. Each caller still blocks until its own file is durable.
type syncBatcher struct {
	flusher Flusher
	active  atomic.Int32 // number of callers that currently want fsyncs batched; 0 turns batching off

	mu      sync.Mutex
	next    *flushRound // the upcoming flush, which new callers join
	flushMu sync.Mutex  // allows only one flush at a time
}

type flushRound struct {
	files []File
	done  chan struct{}
	err   error
}

// Begin starts coalescing concurrent file and directory fsyncs, until the matching End. Use it when creating many
// files.
func (j *Journal) Begin() { j.batcher.active.Add(1) }

// End undoes one call to Begin. Fsyncs are coalesced until every Begin has had its End.
func (j *Journal) End() { j.batcher.active.Add(-1) }

// SyncDir makes a directory's entries durable, sharing a flush with concurrent callers when possible.
func (j *Journal) SyncDir(dir string) error {
	if t := &j.batcher; t.active.Load() > 0 && t.flusher.Names() && t.joinRound(nil) == nil {
		return nil
	}
	return j.FS.SyncDir(dir)
}

// MkdirAll durably creates a directory and any missing parents.
func (j *Journal) MkdirAll(dir string) error {
	if m, ok := j.FS.(dirCreator); ok {
		return m.MkdirAllWith(dir, j.SyncDir)
	}
	return j.FS.MkdirAll(dir)
}

// dirCreator is a file system that can create directories using a caller-supplied function to fsync them.
type dirCreator interface {
	MkdirAllWith(dir string, syncDir func(string) error) error
}

// syncFile makes f durable, in a shared flush if batching is active. If the flush fails, it falls back to f.Sync.
func (t *syncBatcher) syncFile(f File) error {
	if t.active.Load() > 0 && t.joinRound(f) == nil {
		return nil
	}
	return f.Sync()
}

// joinRound waits for a flush that starts after the call. file is nil for a directory sync.
func (t *syncBatcher) joinRound(file File) error {
	t.mu.Lock()
	r := t.next
	if r == nil {
		r = &flushRound{done: make(chan struct{})}
		t.next = r
		go t.runRound(r)
	}
	if file != nil {
		r.files = append(r.files, file)
	}
	t.mu.Unlock()
	<-r.done
	return r.err
}

func (t *syncBatcher) runRound(r *flushRound) {
	t.flushMu.Lock() // wait for the previous flush; meanwhile more callers can join this one
	defer t.flushMu.Unlock()
	t.mu.Lock()
	t.next = nil
	t.mu.Unlock()
	r.err = t.flusher.Flush(r.files)
	close(r.done)
}
