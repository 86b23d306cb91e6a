package disk

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// FDCache is a file system that limits the number of open descriptors, so that thousands of logs fit within the
// process's limit. It evicts descriptors with the clock algorithm and reopens files on demand.
//
// A dirty file is fsynced before eviction, and its next Sync reports any error. An unlinked file cannot be reopened,
// so it is pinned.
type FDCache struct {
	FS
	max int

	mu     sync.Mutex
	open   int
	files  []*cachedFile
	hand   int // index in files of the last eviction candidate (the hand of the clock algorithm)
	byName map[string]map[*cachedFile]bool
}

// NewFDCache wraps a file system in a cache that keeps at most max files open.
func NewFDCache(base FS, max int) *FDCache {
	return &FDCache{FS: base, max: max, byName: map[string]map[*cachedFile]bool{}}
}

// ampleDescriptors is the limit on open files from which every file can stay open.
const ampleDescriptors = 1 << 16

// LimitDescriptors returns base, in a cache if the process's limit on open files is low. The cache
// takes at most half of that limit, so that descriptors remain for connections and other files.
func LimitDescriptors(base FS) FS {
	n := Descriptors()
	if n >= ampleDescriptors {
		return base
	}
	return NewFDCache(Anchor(base, "."), n/2) // it reopens files by name
}

type cachedFile struct {
	cache    *FDCache
	readOnly bool

	mu      sync.RWMutex // read-locked during I/O, write-locked to open or close the descriptor
	name    string       // the file's path; changing it requires both mu and cache.mu
	index   int          // index in cache.files; guarded by cache.mu
	file    File         // nil while evicted
	pinned  bool         // the file was unlinked or replaced and cannot be reopened, so it must stay open
	closed  bool         // Close was called
	syncErr error        // error from the fsync at eviction, returned by later Syncs

	used  atomic.Bool // reference bit of the clock algorithm
	dirty atomic.Bool // has unsynced writes
}

// Create implements FS.
func (w *FDCache) Create(name string) (File, error) { return w.openCached(name, false, w.FS.Create) }

// Open implements FS.
func (w *FDCache) Open(name string) (File, error) { return w.openCached(name, false, w.FS.Open) }

// OpenRead implements FS.
func (w *FDCache) OpenRead(name string) (File, error) { return w.openCached(name, true, w.FS.OpenRead) }

func (w *FDCache) openCached(name string, readOnly bool, open func(string) (File, error)) (File, error) {
	w.acquireSlot()
	f, err := open(name)
	if err != nil {
		w.releaseSlot()
		return nil, err
	}
	x := &cachedFile{cache: w, readOnly: readOnly, name: filepath.Clean(name), file: f}
	x.used.Store(true)
	w.mu.Lock()
	defer w.mu.Unlock()
	x.index = len(w.files)
	w.files = append(w.files, x)
	w.addName(x)
	return x, nil
}

// addName indexes x by its name. w.mu must be held.
func (w *FDCache) addName(x *cachedFile) {
	if w.byName[x.name] == nil {
		w.byName[x.name] = map[*cachedFile]bool{}
	}
	w.byName[x.name][x] = true
}

// removeName removes x from the index of files by path. w.mu must be held.
func (w *FDCache) removeName(x *cachedFile) {
	delete(w.byName[x.name], x)
	if len(w.byName[x.name]) == 0 {
		delete(w.byName, x.name)
	}
}

// acquireSlot reserves a descriptor slot. If the cache is full, it evicts a file, preferring clean ones. If every file
// is in use, it waits.
func (w *FDCache) acquireSlot() {
	for pass := 0; ; pass++ {
		w.mu.Lock()
		if w.open < w.max {
			w.open++
			w.mu.Unlock()
			return
		}
		x := w.findVictim(pass > 0)
		w.mu.Unlock()
		if x != nil {
			x.evict()
		} else if pass > 0 {
			time.Sleep(100 * time.Microsecond) // wait for I/O on some file to finish
		}
	}
}

func (w *FDCache) releaseSlot() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open--
}

// findVictim returns a file to evict, with its lock held, or nil. w.mu must be held.
func (w *FDCache) findVictim(allowDirty bool) *cachedFile {
	for range 2 * len(w.files) {
		w.hand = (w.hand + 1) % len(w.files)
		x := w.files[w.hand]
		if x.used.Swap(false) || x.dirty.Load() && !allowDirty || !x.mu.TryLock() {
			continue
		}
		if x.file != nil && !x.pinned {
			return x
		}
		x.mu.Unlock()
	}
	return nil
}

// evict fsyncs x if it is dirty and closes its descriptor. It must be called with x.mu held, and releases it.
func (x *cachedFile) evict() {
	defer x.mu.Unlock()
	if x.dirty.Swap(false) {
		x.syncErr = errors.Join(x.syncErr, x.file.Sync())
	}
	_ = x.file.Close() // ignore the close error, because any writes have already been through fsync
	x.file = nil
	x.cache.releaseSlot()
}

// SyncDir implements FS. The directory's descriptor counts toward the limit.
func (w *FDCache) SyncDir(dir string) error {
	w.acquireSlot()
	defer w.releaseSlot()
	return w.FS.SyncDir(dir)
}

// ReadDir implements FS.
func (w *FDCache) ReadDir(dir string) ([]string, error) {
	w.acquireSlot()
	defer w.releaseSlot()
	return w.FS.ReadDir(dir)
}

// Remove implements FS. Open handles to the file remain usable.
func (w *FDCache) Remove(name string) error {
	if err := w.pin(name); err != nil {
		return err
	}
	return w.FS.Remove(name)
}

// pin keeps every descriptor of the named file open. Call it before the file is unlinked, because an unlinked file
// cannot be reopened after eviction.
func (w *FDCache) pin(name string) error {
	w.mu.Lock()
	var all []*cachedFile
	for x := range w.byName[filepath.Clean(name)] {
		all = append(all, x)
	}
	w.mu.Unlock()
	for _, x := range all {
		if err := x.pin(); err != nil {
			return err
		}
	}
	return nil
}

func (x *cachedFile) pin() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.closed || x.pinned {
		return nil
	}
	if err := x.reopen(); err != nil {
		return err
	}
	x.pinned = true
	x.cache.mu.Lock()
	defer x.cache.mu.Unlock()
	x.cache.removeName(x)
	x.cache.open-- // pinned files cannot be evicted, so they do not count toward the limit
	return nil
}

// Rename implements FS. It updates the paths of open files, including those inside a renamed directory.
func (w *FDCache) Rename(from, to string) error {
	if err := w.pin(to); err != nil {
		return err
	}
	from, to = filepath.Clean(from), filepath.Clean(to)
	var moving []*cachedFile
	w.mu.Lock()
	for x := range w.byName[from] {
		moving = append(moving, x)
	}
	// If no open file has the old path, it may be a directory. The open files inside it then move too.
	if len(moving) == 0 && !strings.HasSuffix(from, TempSuffix) {
		for _, x := range w.files {
			if strings.HasPrefix(x.name, from+string(filepath.Separator)) {
				moving = append(moving, x)
			}
		}
	}
	w.mu.Unlock()
	// Lock the affected files, so that none is reopened under its old path during the rename.
	for _, x := range moving {
		x.mu.Lock()
		defer x.mu.Unlock()
	}
	if err := w.FS.Rename(from, to); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, x := range moving {
		if !x.closed && !x.pinned {
			w.removeName(x)
			x.name = to + strings.TrimPrefix(x.name, from)
			w.addName(x)
		}
	}
	return nil
}

// reopen opens the file if it was evicted. x.mu must be write-locked.
func (x *cachedFile) reopen() error {
	if x.file != nil {
		return nil
	}
	x.cache.acquireSlot()
	open := x.cache.FS.Open
	if x.readOnly {
		open = x.cache.FS.OpenRead
	}
	f, err := open(x.name)
	if err != nil {
		x.cache.releaseSlot()
		return err
	}
	x.file = f
	return nil
}

// withFile calls f with the underlying file, reopening it if necessary.
func (x *cachedFile) withFile(f func(File) error) error {
	for {
		x.mu.RLock()
		if x.closed {
			x.mu.RUnlock()
			return &fs.PathError{Op: "use", Path: x.name, Err: fs.ErrClosed}
		}
		if x.file != nil {
			x.used.Store(true)
			err := f(x.file)
			x.mu.RUnlock()
			return err
		}
		x.mu.RUnlock()
		x.mu.Lock()
		var err error
		if !x.closed {
			err = x.reopen()
		}
		x.used.Store(true) // mark the reopened file as recently used, so that it is not evicted before the retry
		x.mu.Unlock()
		if err != nil {
			return err
		}
	}
}

// Close implements File.
func (x *cachedFile) Close() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.closed {
		return &fs.PathError{Op: "close", Path: x.name, Err: fs.ErrClosed}
	}
	x.closed = true
	w := x.cache
	w.mu.Lock()
	if !x.pinned {
		w.removeName(x)
	}
	last := len(w.files) - 1
	w.files[x.index], w.files[last].index = w.files[last], x.index
	w.files[last] = nil
	w.files = w.files[:last]
	if x.file != nil && !x.pinned {
		w.open--
	}
	w.mu.Unlock()
	if x.file == nil {
		return nil
	}
	return x.file.Close()
}

// ReadAt implements File.
func (x *cachedFile) ReadAt(b []byte, at int64) (n int, err error) {
	err = x.withFile(func(f File) (err error) { n, err = f.ReadAt(b, at); return err })
	return n, err
}

// View calls fn with the memory-mapped bytes [from, to) of the file, and reports whether it succeeded.
func (x *cachedFile) View(from, to int64, fn func([]byte)) (whole bool) {
	err := x.withFile(func(f File) error { whole = View(f, from, to, fn); return nil })
	return err == nil && whole
}

// State reports whether the file's writes are durable. A file whose descriptor was evicted from the cache counts as
// Durable, because eviction fsyncs it.
func (x *cachedFile) State(checkUnlinked bool) FileState {
	x.mu.RLock()
	defer x.mu.RUnlock()
	switch {
	case x.file != nil:
		return stateOf(x.file, checkUnlinked)
	case x.syncErr != nil || x.closed:
		return Written // Written means "not yet fsynced", so the caller will call Sync and get the error
	}
	return Durable
}

// Section returns a byte range of the file for use with sendfile(2), or nil if that is not possible.
func (x *cachedFile) Section(at, size int64) (s *Section) {
	_ = x.withFile(func(f File) error { s = OpenSection(f, at, size); return nil }) // s stays nil on error
	return s
}

// modify runs a write or truncation and then marks the file dirty. In the opposite order, a concurrent fsync could
// clear the dirty flag before the write happens, and unsynced data would look durable.
func (x *cachedFile) modify(change func(File) error) error {
	return x.withFile(func(f File) error {
		defer x.dirty.Store(!x.readOnly)
		return change(f)
	})
}

// WriteAt implements File.
func (x *cachedFile) WriteAt(b []byte, at int64) (n int, err error) {
	err = x.modify(func(f File) (err error) { n, err = f.WriteAt(b, at); return err })
	return n, err
}

// Size implements File.
func (x *cachedFile) Size() (n int64, err error) {
	err = x.withFile(func(f File) (err error) { n, err = f.Size(); return err })
	return n, err
}

// FreeSpace returns that of the underlying file, or 0 if it cannot be reopened.
func (x *cachedFile) FreeSpace() (n int64) {
	_ = x.withFile(func(f File) error { n = FreeSpace(f); return nil })
	return n
}

// SectorSize returns that of the underlying file, or 0 if it cannot be reopened.
func (x *cachedFile) SectorSize() (n int) {
	_ = x.withFile(func(f File) error { n = SectorSize(f); return nil })
	return n
}

// NextData skips a hole in a sparse file, like lseek with SEEK_DATA.
func (x *cachedFile) NextData(from int64) (n int64, err error) {
	err = x.withFile(func(f File) (err error) { n, err = f.NextData(from); return err })
	return n, err
}

// Truncate implements File.
func (x *cachedFile) Truncate(size int64) error {
	return x.modify(func(f File) error { return f.Truncate(size) })
}

// Sync implements File.
func (x *cachedFile) Sync() error {
	return x.withFile(func(f File) error {
		if x.syncErr != nil {
			return x.syncErr // keep returning an earlier fsync failure, because later writes may depend on the lost data
		}
		x.dirty.Store(false) // clear the flag before the fsync, so that a concurrent write marks the file dirty again
		err := f.Sync()
		if err != nil {
			x.dirty.Store(true)
		}
		return err
	})
}

// MkdirAllWith durably creates dir and any missing parents. It fsyncs each parent with syncDir if the underlying file
// system supports that, and otherwise falls back to MkdirAll.
func (w *FDCache) MkdirAllWith(dir string, syncDir func(string) error) error {
	if m, ok := w.FS.(dirCreator); ok {
		return m.MkdirAllWith(dir, syncDir)
	}
	return w.MkdirAll(dir)
}

// OpenFlusher returns a Flusher, which makes many files durable in one operation such as syncfs(2). It works on files
// that were opened through this cache.
func (w *FDCache) OpenFlusher(dir string) (Flusher, error) {
	f, err := OpenFlusher(w.FS, dir)
	if err != nil {
		return nil, err
	}
	return cacheFlusher{f}, nil
}

type cacheFlusher struct{ Flusher }

// Flush implements Flusher. It skips evicted files, which are already durable.
func (w cacheFlusher) Flush(files []File) error {
	below := make([]File, 0, len(files))
	var dirty []*cachedFile
	for _, f := range files {
		x, ok := f.(*cachedFile)
		if !ok {
			below = append(below, f)
			continue
		}
		x.mu.RLock()
		defer x.mu.RUnlock()
		if x.syncErr != nil {
			return x.syncErr
		}
		if x.file != nil {
			below = append(below, x.file)
		}
		if x.dirty.Swap(false) {
			dirty = append(dirty, x)
		}
	}
	err := w.Flusher.Flush(below)
	if err != nil {
		for _, x := range dirty {
			x.dirty.Store(true)
		}
	}
	return err
}
