package commitlog

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"logbook/engine/vfs"
)

// PutAside quarantines a closed log by renaming each file to NAME.damaged, so that the directory opens as a new log.
// Use it before copying a corrupt replica from its leader again. It is safe to repeat after an interruption.
func PutAside(fsys vfs.FS, dir string) error {
	fsys = orOS(fsys)
	names, err := fsys.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("commitlog: quarantining the corrupt log's files: %w", err)
	}

	rename := func(name string) error {
		to := quarantineName(names, name)
		if err := fsys.Rename(filepath.Join(dir, name), filepath.Join(dir, to)); err != nil {
			return fmt.Errorf("commitlog: quarantining the corrupt log's files: %w", err)
		}
		return nil
	}
	for _, name := range names {
		stays := name == LockName || isQuarantined(name) || strings.HasSuffix(name, vfs.TempSuffix)
		if stays || name == metaName {
			continue
		}
		if err := rename(name); err != nil {
			return err
		}
	}

	// log.meta goes last. Without it, a file that a crash left behind would pass for another
	// program's, and the directory would never be replaced.
	if err := fsys.SyncDir(dir); err != nil || !slices.Contains(names, metaName) {
		return err
	}
	if err := rename(metaName); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// quarantineName returns the first of NAME.damaged, NAME.damaged-2 and so on that is not among the existing file
// names.
func quarantineName(names []string, name string) string {
	to := name + quarantineSuffix
	for i := 2; slices.Contains(names, to); i++ {
		to = fmt.Sprintf("%s%s-%d", name, quarantineSuffix, i)
	}
	return to
}

func isQuarantined(name string) bool { return strings.Contains(name, quarantineSuffix) }
