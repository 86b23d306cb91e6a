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

// QuarantineDir quarantines a closed log by renaming each file to NAME.damaged, so that the
// directory opens as a new log.
// Use it before copying a corrupt replica from its leader again. It is safe to repeat after an interruption.
func QuarantineDir(fsys vfs.FS, dir string) error {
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

// Quarantine durably copies the whole log to the names that [QuarantineDir] would give its files. Unlike
// [Log.BackUpFrom], it has no size limit, and the log never deletes the copy. It blocks appends while
// it runs, and removes a copy that it could not finish.
//
// Errors: ErrClosed, *PoisonedError, and I/O errors.
func (l *Log) Quarantine() error {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	if err := l.Usable(); err != nil {
		return err
	}

	var paths []string
	for _, s := range l.segments {
		paths = append(paths, segmentPath(l.dir, s.base))
	}
	// log.meta precedes the other two, so that a crash leaves no sign of a repair; see WasRepaired.
	paths = append(paths, l.path(metaName), l.path(checkpointName), l.path(markName))

	var copies []string
	for _, path := range paths {
		to, err := quarantineCopy(l.fs, path)
		if to != "" {
			copies = append(copies, to)
		}
		if err == nil {
			continue
		}

		for _, name := range slices.Backward(copies) {
			_ = l.fs.Remove(name) // a leftover only takes space
		}
		return fmt.Errorf("commitlog: keeping a copy of the log in %s: %w", l.dir, err)
	}
	return nil
}

// quarantineCopy copies a file, if it exists, to NAME.damaged, or to NAME.damaged-2 and so on. It
// returns the path of the copy, even of one that it could not finish.
func quarantineCopy(fsys vfs.FS, path string) (string, error) {
	f, size, err := openSized(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer f.Close()

	dir := filepath.Dir(path)
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return "", err
	}
	to := filepath.Join(dir, quarantineName(names, filepath.Base(path)))
	if err := writePieces(fsys, to, f, []piece{{to: size}}); err != nil {
		return to, err
	}
	return to, fsys.SyncDir(dir)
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
