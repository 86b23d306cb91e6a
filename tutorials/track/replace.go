package track

import (
	"fmt"
	"os"
	"path/filepath"
)

// replaceFile is like os.WriteFile, but a failure, such as a full disk, leaves the file as it was.
func replaceFile(path string, data []byte) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	mode := os.FileMode(0o644)
	if info, err := os.Stat(path); err == nil {
		mode = info.Mode().Perm()
	}

	dir, name := filepath.Split(path)
	temp := fmt.Sprintf("%s.%s.%d", dir, name, os.Getpid())
	defer os.Remove(temp)

	if err := os.WriteFile(temp, data, mode); err != nil {
		return fmt.Errorf("saving %s: %w", name, err)
	}
	return os.Rename(temp, path)
}
