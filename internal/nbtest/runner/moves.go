package runner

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
)

// The copy is deleted after a run, so a file that a cell moves into it from outside would be lost.
// A test does not start if it can foresee such a move. Otherwise it keeps the copy, and fails.

const notebookMoveAdvice = "copy the file instead, or add one of these lines to the cell:\n" +
	"  // test: skip\n  // test: in place"

// NotebookMove matches code that may move a file from outside the working directory.
var NotebookMove = regexp.MustCompile(
	`\bmv\s([^\n;&|<>]*[\s"'=])?(/|~|\.\./)|\bmv\s[^\n;&|<>]*([$\x60]|\{\})|\bxargs\b.*\bmv\b|` +
		`"mv"|\.[Rr]ename\(|\bos\.replace\(|\bshutil\.move\(|--remove-source-files`)

// checkMoved returns an error if a file exists that a cell would move into the copy.
func (p NotebookPaths) checkMoved() error {
	for _, pattern := range p.Moved {
		if rest, ok := strings.CutPrefix(pattern, "~/"); ok {
			pattern = "$HOME/" + rest
		}
		pattern = os.Expand(pattern, func(name string) string { return cmp.Or(os.Getenv(name), "$"+name) })
		if !filepath.IsAbs(pattern) {
			continue
		}

		if names := notebookGlob("/", pattern[1:]); names != nil {
			return fmt.Errorf("a cell would move %s into the test's temporary copy, which is deleted; %s",
				names[0], notebookMoveAdvice)
		}
	}
	return nil
}

// hasMove reports whether one of the copied scripts or Go files may move a file.
func (f *notebookFiles) hasMove() bool {
	const maxSize = 1 << 20
	scripts := []string{".sh", ".bash", ".py", ".mk", ""}

	for name, info := range f.initial {
		ext := filepath.Ext(name)
		dirs := notebookAncestors(filepath.Dir(name))
		if info.Size() > maxSize || (ext != ".go" && !slices.Contains(scripts, ext)) {
			continue
		}

		isOthers := func(dir string) bool {
			return !f.isAbove(dir) && (filepath.Base(dir) == "vendor" || notebookIsForTools(dir))
		}
		if strings.HasSuffix(name, "_test.go") || slices.ContainsFunc(dirs, isOthers) {
			continue
		}

		code, _ := os.ReadFile(name) // a cell cannot run what it cannot read
		if bytes.Contains(code, []byte(".Rename(")) || (ext != ".go" && NotebookMove.Match(code)) {
			return true
		}
	}
	return false
}

// findMissing returns the linked files that are gone. A cell may have moved them into the copy.
func (f *notebookFiles) findMissing() (names []string) {
	for name := range f.linked {
		if _, err := os.Lstat(name); os.IsNotExist(err) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// A notebookStamp is what a file keeps when it is moved, even to another disk.
type notebookStamp struct{ size, modified int64 }

func notebookStampOf(info fs.FileInfo) notebookStamp {
	return notebookStamp{info.Size(), info.ModTime().UnixNano()}
}

// findMovedIn returns a file in the scratch directory that is no copy of an original, and that is
// either one of the missing files or, if the cells may move files, older than the run.
func (k *notebookKernel) findMovedIn(missing []string) (found string) {
	if missing == nil && !k.mayMove {
		return ""
	}

	isCopy := map[notebookStamp]bool{}
	for _, info := range k.files.initial {
		isCopy[notebookStampOf(info)] = true
	}
	isMissing := map[notebookStamp]bool{}
	for _, name := range missing {
		isMissing[notebookStampOf(k.files.linked[name])] = true
	}

	_ = filepath.Walk(k.scratch, func(name string, info fs.FileInfo, _ error) error {
		if info == nil || !info.Mode().IsRegular() || isCopy[notebookStampOf(info)] {
			return nil
		}
		if isMissing[notebookStampOf(info)] || (k.mayMove && info.ModTime().Before(k.started)) {
			found = name
			return fs.SkipAll
		}
		return nil
	})
	return found
}

// mustKeepScratch reports whether the scratch directory may hold the user's only version of a file.
// It fails the test if it finds one.
func (k *notebookKernel) mustKeepScratch() bool {
	if k.files == nil {
		return false
	}

	missing := k.files.findMissing()
	if name := k.findMovedIn(missing); name != "" {
		k.movedOriginal = true
		fmt.Fprintf(os.Stderr, "%s: a cell seems to have moved a file into the test's temporary copy, "+
			"so that is kept; move back %s, with any others there, and %s\n",
			k.name, name, notebookMoveAdvice)
		return true
	}

	if missing != nil {
		fmt.Fprintf(os.Stderr, "%s: %s is gone; in case a cell moved it, the test's copy is kept in %s\n",
			k.name, missing[0], k.scratch)
	}
	return missing != nil
}
