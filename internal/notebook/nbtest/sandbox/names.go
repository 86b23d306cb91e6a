package sandbox

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode"
)

// A usage says how clearly the cells refer to a file or directory.
type usage int

const (
	useUnnamed  usage = iota
	usePossible       // only a vague pattern matches it, as "%ds" matches "videos"
	useInModule       // a package or a script may use it, although no cell names it
	useNamed
)

// findUses returns the entries of dir that some patterns match, or lead through. The patterns
// are relative to the directory from.
func findUses(dir, from string, patterns []string) map[string]usage {
	uses := map[string]usage{}
	for _, pattern := range patterns {
		below, _ := filepath.Rel(dir, filepath.Join(from, pattern)) // both are absolute
		first, rest, _ := strings.Cut(filepath.ToSlash(below), "/")
		namesFile := strings.Trim(rest, "*/.-_ ") != ""

		for _, name := range Glob(dir, first) {
			switch {
			case spells(first, filepath.Base(name)):
				uses[name] = useNamed
			case namesFile && Glob(name, rest) != nil:
				uses[name] = useNamed
			default:
				uses[name] = max(uses[name], usePossible)
			}
		}
	}
	return uses
}

// spells reports whether a pattern that matches name gives at least three of its
// characters, or as many as it has letters: "v*" spells "v1", but not "videos".
func spells(pattern, name string) bool {
	letters := 0
	for _, r := range name {
		if unicode.IsLetter(r) {
			letters++
		}
	}

	given := len(pattern) - strings.Count(pattern, "*")
	return given > 0 && given >= min(3, letters)
}

// Glob returns the matches of a pattern that is relative to dir. Only * is special, and
// only in the pattern.
func Glob(dir, pattern string) []string {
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

// ancestors returns name and the directories above it, nearest first.
func ancestors(name string) []string {
	names := []string{name}
	for name != filepath.Dir(name) {
		name = filepath.Dir(name)
		names = append(names, name)
	}
	return names
}

func containsPath(dir, name string) bool {
	below, err := filepath.Rel(dir, name)
	return err == nil && filepath.IsLocal(below)
}
