package sandbox

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// The copy is deleted after a run, so a file that a cell moves into it from outside would be lost.
// A test does not start if it can foresee such a move. Otherwise it keeps the copy, and fails.

// MoveAdvice ends an error about a moved file.
const MoveAdvice = "copy the file instead, or add one of these lines to the cell:\n" +
	"  // test: skip\n  // test: in place"

// MovePattern matches code that may move a file from outside the working directory.
var MovePattern = regexp.MustCompile(
	`\bmv\s([^\n;&|<>]*[\s"'=])?(/|~|\.\./)|\bmv\s[^\n;&|<>]*([$\x60]|\{\})|\bxargs\b.*\bmv\b|` +
		`"mv"|\.[Rr]ename\(|\bos\.replace\(|\bshutil\.move\(|--remove-source-files`)

// CheckMoved returns an error if a file exists that a cell would move into the copy.
func (p Paths) CheckMoved() error {
	for _, pattern := range p.Moved {
		if rest, ok := strings.CutPrefix(pattern, "~/"); ok {
			pattern = "$HOME/" + rest
		}
		pattern = os.Expand(pattern, func(name string) string { return cmp.Or(os.Getenv(name), "$"+name) })
		if !filepath.IsAbs(pattern) {
			continue
		}

		if names := Glob("/", pattern[1:]); names != nil {
			return fmt.Errorf("a cell would move %s into the test's temporary copy, which is deleted; %s",
				names[0], MoveAdvice)
		}
	}
	return nil
}

// HasMove reports whether one of the copied scripts or Go files may move a file.
func (f *Files) HasMove() bool {
	const maxSize = 1 << 20
	scripts := []string{".sh", ".bash", ".py", ".mk", ""}

	for name, info := range f.initial {
		ext := filepath.Ext(name)
		dirs := ancestors(filepath.Dir(name))
		if info.Size() > maxSize || (ext != ".go" && !slices.Contains(scripts, ext)) {
			continue
		}

		isOthers := func(dir string) bool {
			return !f.isAbove(dir) && (filepath.Base(dir) == "vendor" || isForTools(dir))
		}
		if strings.HasSuffix(name, "_test.go") || slices.ContainsFunc(dirs, isOthers) {
			continue
		}

		code, _ := os.ReadFile(name) // a cell cannot run what it cannot read
		if bytes.Contains(code, []byte(".Rename(")) || (ext != ".go" && MovePattern.Match(code)) {
			return true
		}
	}
	return false
}

// FindMissing returns the linked files that are gone. A cell may have moved them into the copy.
func (f *Files) FindMissing() (names []string) {
	for name := range f.linked {
		if _, err := os.Lstat(name); os.IsNotExist(err) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// A stamp is what a file keeps when it is moved, even to another disk.
type stamp struct{ size, modified int64 }

func stampOf(info fs.FileInfo) stamp {
	return stamp{info.Size(), info.ModTime().UnixNano()}
}

// FindMovedIn returns a file in the scratch directory that is no copy of an original, and that is
// either one of the missing files or, if the cells may move files, older than the run.
func (f *Files) FindMovedIn(
	scratch string, missing []string, mayMove bool, started time.Time,
) (found string) {
	if missing == nil && !mayMove {
		return ""
	}

	isCopy := map[stamp]bool{}
	for _, info := range f.initial {
		isCopy[stampOf(info)] = true
	}
	isMissing := map[stamp]bool{}
	for _, name := range missing {
		isMissing[stampOf(f.linked[name])] = true
	}

	_ = filepath.Walk(scratch, func(name string, info fs.FileInfo, _ error) error {
		if info == nil || !info.Mode().IsRegular() || isCopy[stampOf(info)] {
			return nil
		}
		if isMissing[stampOf(info)] || (mayMove && info.ModTime().Before(started)) {
			found = name
			return fs.SkipAll
		}
		return nil
	})
	return found
}
