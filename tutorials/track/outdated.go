package track

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"logbook/internal/notebook/ipynb"
)

// Outdated returns the names, such as "09-replication", of the notebooks in mine that were copied from another version
// of their lesson, or from a lesson that is now part of another. Editing a copy does not make it outdated. Given such
// a name, Reset leaves the reader's code for the build track alone. Copies that were cut short
// are included. So are the directories, such as "exercises/09", of exercises with outdated files.
func Outdated(root string) []string {
	names := mergedCopies(root)
	for _, f := range starterFiles(root) {
		if name, ok := strings.CutSuffix(f.to, ".ipynb"); ok && f.outdates(filepath.Join(root, mine, f.to)) {
			names = append(names, name)
		}
		if dir := f.exercise(); dir != "" && f.outdatesSource(filepath.Join(root, mine, f.to)) {
			names = append(names, dir)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// outdates reports whether path is a copy, edited or not, of another version of the notebook f,
// or a damaged one.
func (f starterFile) outdates(path string) bool {
	old, err := os.ReadFile(path)
	if err != nil {
		return false
	}
	current, err := f.content()
	if err != nil {
		return false
	}
	if !json.Valid(old) {
		return true
	}

	copied, latest := versions(old), versions(current)
	isLatest := slices.ContainsFunc(copied, func(digest string) bool { return slices.Contains(latest, digest) })
	return len(latest) > 0 && !isLatest && !ipynb.SameCells(old, current)
}

// outdatesSource reports whether path is a copy of another version of f, a file of an exercise.
func (f starterFile) outdatesSource(path string) bool {
	old, _ := os.ReadFile(path)
	current, err := f.content()
	copied, _ := sourceVersion(old)
	latest, _ := sourceVersion(current)
	return err == nil && copied != "" && copied != latest
}

// versions returns the digests that a copy and its tracked notebook had before any edits. They differ if the copy's
// links were rewritten. A notebook that was not generated, such as the experiment, has neither, nor has a copy made
// before release 1.2. A copy of an edited notebook lacks the first, and one made before release 1.8 the second.
func versions(notebook []byte) (digests []string) {
	var n struct {
		Metadata map[string]any `json:"metadata"`
	}
	if err := json.Unmarshal(notebook, &n); err != nil {
		return nil
	}

	for _, key := range []string{ipynb.DigestKey, ipynb.OriginKey} {
		if digest, _ := n.Metadata[key].(string); digest != "" {
			digests = append(digests, digest)
		}
	}
	return digests
}
