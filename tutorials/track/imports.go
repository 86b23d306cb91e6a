package track

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// originalModule is the module path before any "make module".
const originalModule = "logbook"

var (
	moduleLine = regexp.MustCompile(`(?m)^module\s+(\S+)`)

	// courseImport captures the module path from the imports that the build steps and lessons have.
	courseImport = regexp.MustCompile(`"([\w.~/-]+)/(?:tutorials/track/judge|engine/lab)\\?"`)
)

// updateImports makes the files in mine that have one of the suffixes import the module by its
// current path. It keeps each original in mine/old.
func updateImports(root string, now time.Time, suffixes ...string) error {
	goMod, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	module := moduleLine.FindStringSubmatch(string(goMod))
	if module == nil {
		return nil // the go command reports this
	}

	files := readerSources(root, suffixes)
	paths := []string{originalModule}
	for _, text := range files {
		for _, match := range courseImport.FindAllStringSubmatch(text, -1) {
			paths = append(paths, regexp.QuoteMeta(match[1]))
		}
	}
	slices.Sort(paths)
	anyPath := strings.Join(slices.Compact(paths), "|")
	imports := regexp.MustCompile(`"(?:` + anyPath + `)(/(?:engine|tutorials|mine)[/"\\])`)

	for name, text := range files {
		updated := imports.ReplaceAllString(text, `"`+module[1]+"$1")
		if updated == text {
			continue
		}
		if err := rewrite(root, name, []byte(text), []byte(updated), now); err != nil {
			return err
		}
	}
	return nil
}

// readerSources returns the contents of the files in mine that have one of the suffixes, by name.
// It leaves out backups, hidden files, other modules and whatever cannot be read.
func readerSources(root string, suffixes []string) map[string]string {
	files := map[string]string{}
	dir := os.DirFS(filepath.Join(root, mine))

	_ = fs.WalkDir(dir, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return nil
		}
		if d.IsDir() {
			_, err := fs.Stat(dir, path.Join(name, "go.mod"))
			if err == nil || name == "old" || isHidden(d) {
				return fs.SkipDir
			}
		}

		wanted := slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix(name, s) })
		if !wanted || isHidden(d) || !d.Type().IsRegular() {
			return nil
		}
		if data, err := fs.ReadFile(dir, name); err == nil {
			files[name] = string(data)
		}
		return nil
	})
	return files
}

func isHidden(d fs.DirEntry) bool { return strings.HasPrefix(d.Name(), ".") }
