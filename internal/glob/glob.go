// Package glob matches file names in a directory whose own name may look like a pattern.
package glob

import (
	"os"
	"path"
	"path/filepath"
	"strings"
)

// In is like filepath.Glob of dir joined with the slash-separated pattern, but takes dir literally.
// Like Glob, it ignores I/O errors, and its * matches a leading dot: write [^.]* to leave out
// hidden files, such as an editor's locks.
func In(dir, pattern string) ([]string, error) {
	if _, err := path.Match(pattern, ""); err != nil {
		return nil, err
	}

	matches := []string{filepath.Clean(dir)}
	for element := range strings.SplitSeq(pattern, "/") {
		var next []string
		for _, parent := range matches {
			next = append(next, matchEntries(parent, element)...)
		}
		matches = next
	}
	return matches, nil
}

// matchEntries returns the paths of the entries of dir that match one element of a pattern.
func matchEntries(dir, element string) (matches []string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if ok, _ := path.Match(element, e.Name()); ok {
			matches = append(matches, filepath.Join(dir, e.Name()))
		}
	}
	return matches
}
