package disk

import "path/filepath"

// Anchorer is a file system whose relative names depend on the process's working directory.
type Anchorer interface {
	// Anchored returns a file system that keeps using the present working directory.
	Anchored() FS
}

// Anchor returns a file system on which dir keeps its meaning after os.Chdir. Making dir absolute
// instead would change the paths that programs get back, in results and in errors.
func Anchor(fsys FS, dir string) FS {
	if a, ok := fsys.(Anchorer); ok && !filepath.IsAbs(dir) {
		return a.Anchored()
	}
	return fsys
}
