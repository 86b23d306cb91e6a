// Package apicompat checks backward compatibility against a snapshot of each release's public surface:
// commands and flags, settings, HTTP responses, metrics, both protocols and the Python client. Names may be added but
// never removed. testdata has a directory per release, with the names that it added.
// The directory is written once, by the release procedure in docs/contributing.md.
package apicompat

import (
	"flag"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

var release = flag.String("release", "", "record the current public surface as this release, for example 1.4")

// Dir returns the folder of this package's testdata.
func Dir() string {
	_, file, _, _ := runtime.Caller(0)
	return filepath.Join(filepath.Dir(file), "testdata")
}

// CheckNames checks backward compatibility: every public name of an earlier release must still be in
// currentNames, or the test fails. Each release's names are read from testdata/RELEASE/fileName. With the -release
// flag, CheckNames also saves the new names.
func CheckNames(t *testing.T, fileName string, currentNames []string) {
	t.Helper()
	names, err := fs.Glob(os.DirFS(Dir()), "*/"+fileName)
	if err != nil || len(names) == 0 {
		t.Fatalf("no release in testdata has a snapshot file named %s: %v", fileName, err)
	}
	there := map[string]bool{}
	for _, line := range currentNames {
		there[line] = true
	}
	added := maps.Clone(there)
	for _, name := range names {
		if filepath.Dir(name) == *release {
			continue
		}
		data, err := os.ReadFile(filepath.Join(Dir(), name))
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(data)) {
			if line = strings.TrimSpace(line); !there[line] {
				t.Errorf("release %s provided %q; removing it breaks compatibility", filepath.Dir(name), line)
			}
			delete(added, line)
		}
	}
	if *release == "" || len(added) == 0 {
		return
	}
	name := filepath.Join(Dir(), *release, fileName)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(strings.Join(slices.Sorted(maps.Keys(added)), "\n")+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}
