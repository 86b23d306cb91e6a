package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"logbook/internal/testcache"
)

// Source returns the absolute path of a file, given its path relative to the project root.
// It panics if the project's files are absent, as they are in a vendor directory.
func Source(name string) string {
	root, ok := projectRoot()
	if !ok {
		panic(fmt.Sprintf("lab: cannot find Logbook's %s; "+
			"run this in a checkout of Logbook, or build with -mod=mod and without -trimpath", name))
	}

	if !strings.HasPrefix(name, ".build/") {
		testcache.DependOn(name)
	}
	return filepath.Join(root, filepath.FromSlash(name))
}

// projectRoot returns the root directory of Logbook's module. It searches upward from the current
// notebook or working directory, and then from this source file.
func projectRoot() (root string, ok bool) {
	start := os.Getenv("GONB_DIR")
	if start == "" {
		start = Must(os.Getwd())
	}
	// A notebook's test runs in a temporary copy, where every build would miss Go's cache.
	if running := filepath.SplitList(os.Getenv("LOGBOOK_TEST_NOTEBOOKS")); len(running) > 0 {
		start = running[0]
	}

	_, source, _, _ := runtime.Caller(0)
	for _, dir := range []string{start, filepath.Dir(source)} {
		for ; filepath.Dir(dir) != dir; dir = filepath.Dir(dir) {
			_, modErr := os.Stat(filepath.Join(dir, "go.mod"))
			_, labErr := os.Stat(filepath.Join(dir, "engine", "lab"))
			if modErr == nil && labErr == nil {
				return dir, true
			}
		}
	}
	return "", false
}

// buildDir creates a subdirectory of the checkout's .build, if there is a writable checkout.
func buildDir(name string) (dir string, ok bool) {
	root, ok := projectRoot()
	// The module cache must not change, even for a user who can write to it.
	if !ok || strings.Contains(filepath.Base(root), "@v") {
		return "", false
	}

	dir = filepath.Join(root, ".build", name)
	return dir, makeWritableDir(dir) == nil
}

// makeWritableDir creates dir if necessary, and checks that it accepts new entries.
func makeWritableDir(dir string) error {
	// MkdirAll comes second because it stats dir, and go test would then rerun a test whenever dir changes.
	probe, err := os.MkdirTemp(dir, ".probe")
	if errors.Is(err, os.ErrNotExist) {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		probe, err = os.MkdirTemp(dir, ".probe")
	}
	if err != nil {
		return err
	}
	return os.Remove(probe)
}
