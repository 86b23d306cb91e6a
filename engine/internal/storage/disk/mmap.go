package disk

// Viewer is a file that supports zero-copy reads through mmap.
type Viewer interface {
	View(from, to int64, look func([]byte)) bool
}

// View calls fn with the memory-mapped bytes [from, to) of f; see vfs.View. If the file is truncated concurrently, fn
// may be aborted partway and View returns false.
func View(f File, from, to int64, fn func([]byte)) bool {
	v, ok := f.(Viewer)
	return ok && v.View(from, to, fn)
}
