package runner

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode"
)

// A notebookUse says how clearly the cells refer to a file or directory.
type notebookUse int

const (
	notebookUnnamed  notebookUse = iota
	notebookPossible             // only a vague pattern matches it, as "%ds" matches "videos"
	notebookInModule             // a package or a script may use it, although no cell names it
	notebookNamed
)

// notebookUses returns the entries of dir that some patterns match, or lead through. The patterns
// are relative to the directory from.
func notebookUses(dir, from string, patterns []string) map[string]notebookUse {
	uses := map[string]notebookUse{}
	for _, pattern := range patterns {
		below, _ := filepath.Rel(dir, filepath.Join(from, pattern)) // both are absolute
		first, rest, _ := strings.Cut(filepath.ToSlash(below), "/")
		namesFile := strings.Trim(rest, "*/.-_ ") != ""

		for _, name := range notebookGlob(dir, first) {
			switch {
			case notebookSpells(first, filepath.Base(name)):
				uses[name] = notebookNamed
			case namesFile && notebookGlob(name, rest) != nil:
				uses[name] = notebookNamed
			default:
				uses[name] = max(uses[name], notebookPossible)
			}
		}
	}
	return uses
}

// notebookSpells reports whether a pattern that matches name gives at least three of its
// characters, or as many as it has letters: "v*" spells "v1", but not "videos".
func notebookSpells(pattern, name string) bool {
	letters := 0
	for _, r := range name {
		if unicode.IsLetter(r) {
			letters++
		}
	}

	given := len(pattern) - strings.Count(pattern, "*")
	return given > 0 && given >= min(3, letters)
}

// notebookGlob returns the matches of a pattern that is relative to dir. Only * is special, and
// only in the pattern.
func notebookGlob(dir, pattern string) []string {
	literal := strings.NewReplacer(`\`, `\\`, "[", `\[`, "?", `\?`)
	pattern = filepath.ToSlash(filepath.Clean(pattern))
	for strings.HasPrefix(pattern, "../") {
		dir = filepath.Dir(dir)
		pattern = pattern[len("../"):]
	}

	names, _ := fs.Glob(os.DirFS(dir), literal.Replace(pattern)) // the pattern is valid
	for i, name := range names {
		names[i] = filepath.Join(dir, name)
	}
	return names
}

// notebookAncestors returns name and the directories above it, nearest first.
func notebookAncestors(name string) []string {
	names := []string{name}
	for name != filepath.Dir(name) {
		name = filepath.Dir(name)
		names = append(names, name)
	}
	return names
}

func notebookContains(dir, name string) bool {
	below, err := filepath.Rel(dir, name)
	return err == nil && filepath.IsLocal(below)
}
