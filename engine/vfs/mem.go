package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// Mem is an in-memory file system for crash and fault-injection tests. It tracks unsynced writes and directory
// operations separately from durable state, so Crashes can enumerate the states that a power failure could leave.
//
// A crash can lose a directory and its contents unless the parent was synced. The zero value is not usable; call
// NewMem.
type Mem struct {
	// BlockSize is the unit in which a crash keeps or loses unsynced data. The default is 4 KiB.
	BlockSize int
	// Flushes makes Mem simulate syncfs(2), which flushes many files in one call; see OpenFlusher. The fault-injection
	// hooks see each call as a single OpSync operation on the directory given to OpenFlusher.
	Flushes bool
	// FoldCase makes names case-insensitive and case-preserving, as they are by default on macOS. Set it before use.
	FoldCase bool
	// Before, if set, is called before each mutating operation. Returning an error fails the operation; see Op. It must
	// not use the file system.
	Before func(Op) error
	// After, if set, is called after each mutating operation, with no lock held.
	After func(Op)

	mu    sync.Mutex
	dirs  map[string]*memDir
	locks map[string]bool
	count int
}

// Op describes an operation that changes the file system, such as a write or a rename. The Mem.Before hook can fail an
// operation by returning an error.
//
// A failed operation has no effect, with two exceptions. A write that fails with ShortWrite stores part of its data.
// After a failed fsync, as on Linux, the unsynced data stays readable but never becomes durable.
type Op struct {
	N    int // sequence number among all operations, starting at 1
	Kind OpKind
	Name string // path; the old path for a rename
	Size int    // bytes, for a write
}

// OpKind is a kind of operation.
type OpKind string

const (
	OpMkdir    OpKind = "mkdir"
	OpCreate   OpKind = "create"
	OpWrite    OpKind = "write"
	OpTruncate OpKind = "truncate"
	OpSync     OpKind = "sync"
	OpRename   OpKind = "rename"
	OpRemove   OpKind = "remove"
	OpSyncDir  OpKind = "syncdir"
)

func (o Op) String() string {
	return fmt.Sprintf("#%d %s %s", o.N, o.Kind, filepath.Base(o.Name))
}

// ShortWrite is an error that the Mem.Before hook can return to simulate a partial write: the write stores its first N
// bytes and fails with Err.
type ShortWrite struct {
	N   int
	Err error
}

func (e *ShortWrite) Error() string { return fmt.Sprintf("short write of %d bytes: %v", e.N, e.Err) }
func (e *ShortWrite) Unwrap() error { return e.Err }

type memDir struct {
	current map[string]*inode // current entries, including unsynced ones
	durable map[string]*inode
	pending []dirOp // unsynced directory changes, which SyncDir makes durable
}

// dirOp is the creation, removal or rename of a directory entry. The node field is nil for a removal, and the from
// field holds the old name for a rename.
type dirOp struct {
	name, from string
	node       *inode
}

func (op dirOp) apply(names map[string]*inode) {
	if op.from != "" {
		delete(names, op.from)
	}
	if op.node == nil {
		delete(names, op.name)
	} else {
		names[op.name] = op.node
	}
}

type inode struct {
	dir     bool // true for a directory, whose entries are stored in Mem.dirs
	current content
	durable content
	pending []dataOp // unsynced writes and truncations, which Sync makes durable
	removed bool     // the file has been unlinked
	syncErr error    // writeback error for the next Sync to report
}

// sync applies the pending writes to the durable content.
func (n *inode) sync() {
	for _, op := range n.pending {
		n.durable = op.apply(n.durable)
	}
	n.pending = nil
}

// NewMem returns an empty file system.
func NewMem() *Mem {
	return &Mem{dirs: map[string]*memDir{}, locks: map[string]bool{}}
}

// FailNth returns a Before hook that fails only the nth operation with err.
func FailNth(n int, err error) func(Op) error {
	return func(op Op) error {
		if op.N == n {
			return err
		}
		return nil
	}
}

// Inject installs the fault-injection hook Mem.Before. It is safe to call while the file system is in use.
func (m *Mem) Inject(before func(Op) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Before = before
}

// Ops returns the number of mutating operations so far.
func (m *Mem) Ops() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.count
}

// mutate runs a mutating operation between the Before and After hooks. It calls fn with m.mu held and passes it the
// injected error, if any.
func (m *Mem) mutate(kind OpKind, name string, size int, fn func(injected error) error) error {
	m.mu.Lock()
	m.count++
	op := Op{N: m.count, Kind: kind, Name: name, Size: size}
	var injected error
	if m.Before != nil {
		injected = m.Before(op)
	}
	err := fn(injected)
	after := m.After
	m.mu.Unlock()
	if after != nil {
		after(op)
	}
	return err
}

func pathError(op, name string, err error) error {
	return &fs.PathError{Op: op, Path: name, Err: err}
}

func (m *Mem) lookupParent(name string) (*memDir, string) {
	name = m.resolve(name)
	return m.dirs[filepath.Dir(name)], filepath.Base(name)
}

func (m *Mem) Create(name string) (File, error) {
	var f File
	err := m.mutate(OpCreate, name, 0, func(injected error) error {
		d, base := m.lookupParent(name)
		switch {
		case d == nil:
			return pathError("create", name, fs.ErrNotExist)
		case d.current[base] != nil:
			return pathError("create", name, fs.ErrExist)
		case injected != nil:
			return pathError("create", name, injected)
		}
		op := dirOp{name: base, node: &inode{}}
		op.apply(d.current)
		d.pending = append(d.pending, op)
		f = &memFile{fs: m, name: name, node: op.node, writable: true}
		return nil
	})
	return f, err
}

func (m *Mem) Open(name string) (File, error)     { return m.open(name, true) }
func (m *Mem) OpenRead(name string) (File, error) { return m.open(name, false) }

func (m *Mem) open(name string, writable bool) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, base := m.lookupParent(name)
	if d == nil || d.current[base] == nil {
		return nil, pathError("open", name, fs.ErrNotExist)
	}
	if d.current[base].dir {
		return nil, pathError("open", name, errIsDir)
	}
	return &memFile{fs: m, name: name, node: d.current[base], writable: writable}, nil
}

func (m *Mem) MkdirAll(dir string) error {
	dir = filepath.Clean(dir)
	parent := filepath.Dir(dir)
	// Create the root ("." or "/") directly. It has no parent to fsync, and always survives a simulated crash.
	if parent == dir {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.dirs[dir] == nil {
			m.dirs[dir] = newMemDir()
		}
		return nil
	}
	if err := m.MkdirAll(parent); err != nil {
		return err
	}
	if exists, durable := m.hasDir(dir); exists && durable {
		return nil
	} else if exists {
		return m.SyncDir(parent)
	}
	err := m.mutate(OpMkdir, dir, 0, func(injected error) error {
		if injected != nil {
			return pathError("mkdir", dir, injected)
		}
		d, name := m.lookupParent(dir)
		if d.current[name] != nil {
			if !d.current[name].dir {
				return pathError("mkdir", dir, fs.ErrExist)
			}
			return nil
		}
		op := dirOp{name: name, node: &inode{dir: true}}
		op.apply(d.current)
		d.pending = append(d.pending, op)
		m.dirs[m.resolve(dir)] = newMemDir()
		return nil
	})
	if err != nil {
		return err
	}
	return m.SyncDir(parent)
}

// hasDir reports whether dir exists and whether its directory entry is durable.
func (m *Mem) hasDir(dir string) (exists, durable bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	dir = m.resolve(dir)
	d := m.dirs[filepath.Dir(dir)]
	return m.dirs[dir] != nil, d != nil && d.durable[filepath.Base(dir)] != nil
}

func newMemDir() *memDir {
	return &memDir{current: map[string]*inode{}, durable: map[string]*inode{}}
}

var errIsDir = errors.New("is a directory")

func (m *Mem) ReadDir(dir string) ([]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	dir = filepath.Clean(dir)
	d := m.dirs[m.resolve(dir)]
	if d == nil {
		return nil, pathError("open", dir, fs.ErrNotExist)
	}
	var names []string
	for name := range d.current {
		names = append(names, name)
	}
	slices.Sort(names)
	return names, nil
}

func (m *Mem) Rename(from, to string) error {
	return m.mutate(OpRename, from, 0, func(injected error) error {
		d, base := m.lookupParent(from)
		if d == nil || d.current[base] == nil {
			return pathError("rename", from, fs.ErrNotExist)
		}
		toDir, toBase := m.lookupParent(to)
		if toBase == base {
			toBase = filepath.Base(to) // allow a rename that changes only the case, such as "a" to "A"
		}
		if toDir != d {
			return pathError("rename", to, fmt.Errorf("vfs.Mem cannot rename across directories"))
		}
		if injected != nil {
			return pathError("rename", from, injected)
		}
		op := dirOp{name: toBase, from: base, node: d.current[base]}
		if replaced := d.current[op.name]; replaced != nil && replaced != op.node {
			replaced.removed = true
		}
		op.apply(d.current)
		d.pending = append(d.pending, op)
		return nil
	})
}

func (m *Mem) Remove(name string) error {
	return m.mutate(OpRemove, name, 0, func(injected error) error {
		d, base := m.lookupParent(name)
		if d == nil || d.current[base] == nil {
			return pathError("remove", name, fs.ErrNotExist)
		}
		if injected != nil {
			return pathError("remove", name, injected)
		}
		if d.current[base].dir {
			path := m.resolve(filepath.Clean(name))
			if len(m.dirs[path].current) > 0 {
				return pathError("remove", name, errors.New("directory not empty"))
			}
			delete(m.dirs, path)
		}
		op := dirOp{name: base}
		d.current[base].removed = true
		op.apply(d.current)
		d.pending = append(d.pending, op)
		return nil
	})
}

func (m *Mem) SyncDir(dir string) error {
	return m.mutate(OpSyncDir, dir, 0, func(injected error) error {
		d := m.dirs[m.resolve(filepath.Clean(dir))]
		if d == nil {
			return pathError("sync", dir, fs.ErrNotExist)
		}
		if injected != nil {
			return pathError("sync", dir, injected)
		}
		for _, op := range d.pending {
			op.apply(d.durable)
		}
		d.pending = nil
		return nil
	})
}

func (m *Mem) Lock(name string) (io.Closer, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, base := m.lookupParent(name)
	if d == nil || d.current[base] == nil {
		return nil, pathError("lock", name, fs.ErrNotExist)
	}
	if name = m.resolve(name); m.locks[name] {
		return nil, pathError("lock", name, ErrLocked)
	}
	m.locks[name] = true
	return &memLock{fs: m, name: name}, nil
}

type memLock struct {
	fs   *Mem
	name string
}

func (l *memLock) Close() error {
	l.fs.mu.Lock()
	defer l.fs.mu.Unlock()
	delete(l.fs.locks, l.name)
	return nil
}

// LosePower returns a copy of the file system that holds only synced data. See Crashes for the other possible outcomes
// of a power failure.
func (m *Mem) LosePower() *Mem {
	for c := range m.Crashes(1, nil) {
		return c.FS
	}
	return nil // unreachable: Crashes yields at least one state
}

// Kill returns a copy of the file system as a killed process would leave it: all writes are visible, unsynced writes
// are still not durable, and all locks are released.
func (m *Mem) Kill() *Mem {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := NewMem()
	c.BlockSize, c.FoldCase = m.BlockSize, m.FoldCase
	copies := map[*inode]*inode{nil: nil}
	copyOf := func(n *inode) *inode {
		if _, ok := copies[n]; !ok {
			copies[n] = &inode{dir: n.dir, removed: n.removed, current: n.current.clone(), durable: n.durable.clone(), pending: slices.Clone(n.pending)}
		}
		return copies[n]
	}
	for path, d := range m.dirs {
		nd := &memDir{current: make(map[string]*inode, len(d.current)), durable: make(map[string]*inode, len(d.durable))}
		for name, node := range d.current {
			nd.current[name] = copyOf(node)
		}
		for name, node := range d.durable {
			nd.durable[name] = copyOf(node)
		}
		for _, op := range d.pending {
			op.node = copyOf(op.node)
			nd.pending = append(nd.pending, op)
		}
		c.dirs[path] = nd
	}
	return c
}

// Files returns the paths of all files below dir, sorted.
func (m *Mem) Files(dir string) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	dir = m.resolve(filepath.Clean(dir))
	var out []string
	for path, d := range m.dirs {
		if path == dir || strings.HasPrefix(path, dir+string(filepath.Separator)) {
			for name, node := range d.current {
				if !node.dir {
					out = append(out, filepath.Join(path, name))
				}
			}
		}
	}
	slices.Sort(out)
	return out
}

// Edit durably replaces a file's content, bypassing the fault-injection hooks and the operation count. Use it to
// simulate corruption.
func (m *Mem) Edit(name string, edit func([]byte) []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, base := m.lookupParent(name)
	n := d.current[base]
	edited := edit(n.current.bytes(0, n.current.size))
	n.current = content{written: edited, size: int64(len(edited))}
	n.durable, n.pending = n.current.clone(), nil
}
