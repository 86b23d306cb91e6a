// Package logdirs finds the logs below a directory, through the symbolic links that a broker would
// follow. The tests of "logbook repair" cover it.
package logdirs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"logbook/engine/metadata"
)

// Find returns the log directories under dir, including those with missing files.
func Find(dir string) ([]string, error) {
	dir = keepLinksOfPWD(dir)
	if before, _, found := strings.Cut(dir, "/.."); found && ownerOf(before) != "" {
		dir = filepath.Clean(dir) // a broker's link must stay in the path; see resolveLink
	}
	dir = resolveDotDot(dir)

	if _, err := os.Readlink(filepath.Clean(dir)); err == nil {
		if dir, err = resolveLink(dir); err != nil {
			return nil, err
		}
	}

	info, err := os.Stat(dir)
	if err != nil {
		return nil, err
	}

	w := walker{index: map[string]int{}}
	if info.IsDir() {
		if err := w.walk(dir, nil, ""); err != nil {
			return nil, err
		}
	}
	if len(w.dirs) == 0 {
		return nil, fmt.Errorf("no log found in %s; give a partition, broker or data directory", dir)
	}
	return w.dirs, nil
}

// walker collects log directories. It follows the symbolic links that a broker would follow.
type walker struct {
	dirs  []string
	index map[string]int // position in dirs, by physical path
}

// walk searches dir. The argument parents holds the physical paths that led to it. Behind a
// broker's link, owner is its data directory, and whatever else the disk holds is left out.
func (w *walker) walk(dir string, parents []string, owner string) error {
	physical, err := physicalPath(dir)
	if err != nil || slices.Contains(parents, physical) {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}

	has := func(name string) bool {
		return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == name })
	}
	if has("meta.properties") && !has(metadata.LogName) {
		return fmt.Errorf("%s belongs to Apache Kafka, and repair changes only logs that Logbook "+
			"wrote; nothing was changed", dir)
	}
	if slices.ContainsFunc(entries, isLogFile) {
		w.add(dir, physical)
		return nil
	}

	parents = append(parents, physical)
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if owner != "" && !slices.Contains(dataDirsOf(path), owner) {
			continue
		}

		switch {
		case e.IsDir():
			err = w.walk(path, parents, owner)
		case e.Type()&fs.ModeSymlink != 0:
			err = w.follow(path, parents, owner)
		}
		if e.Name() == "lost+found" && errors.Is(err, fs.ErrPermission) {
			err = nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// follow searches the target of a link that is part of a data directory, or leads to one from
// outside.
func (w *walker) follow(link string, parents []string, owner string) error {
	owner = cmp.Or(owner, ownerOf(link))
	if owner == "" && isInDataDirectory(link) {
		return nil
	}
	leadsIn := IsDataDirectory(link) && !slices.ContainsFunc(parents, isBrokerDirectory)
	if len(dataDirsOf(link)) == 0 && !leadsIn {
		return nil
	}

	info, err := os.Stat(link)
	if err != nil {
		// List it, so that it is reported as unreadable. Its disk may not be mounted.
		w.dirs = append(w.dirs, link)
		return nil
	}
	if !info.IsDir() {
		return nil
	}

	dir, err := resolveLink(link)
	if err != nil {
		return err
	}
	return w.walk(dir, parents, owner)
}

// add lists a log once, by the broker's path if it has one.
func (w *walker) add(dir, physical string) {
	i, listed := w.index[physical]
	switch {
	case !listed:
		w.index[physical] = len(w.dirs)
		w.dirs = append(w.dirs, dir)
	case ownerOf(dir) != "" && ownerOf(w.dirs[i]) == "":
		w.dirs[i] = dir
	}
}
