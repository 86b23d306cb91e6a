package runner

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"logbook/internal/notebook/nbtest/sandbox"
)

// coverage adds the coverage of separately built cells to that of the test.
type coverage struct {
	packages []string // that go test has instrumented
	hash     string   // identifies the test binary in the names of coverage files
}

func testCoverDir() string { return flag.Lookup("test.gocoverdir").Value.String() }

// newCoverage learns what is instrumented from a run of this binary without tests, since
// go test does not pass on -coverpkg.
func newCoverage(scratch string) (*coverage, error) {
	cover := &coverage{}
	if testing.CoverMode() == "" || testCoverDir() == "" {
		return cover, nil
	}
	executable, err := os.Executable()
	if err != nil {
		return nil, err
	}
	profile := filepath.Join(scratch, "profile")
	cmd := exec.Command(executable, "-test.run=^$", "-test.gocoverdir="+scratch, "-test.coverprofile="+profile)
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("listing the packages to cover: %w\n%s", err, out)
	}
	data, err := os.ReadFile(profile)
	if err != nil {
		return nil, err
	}

	for line := range strings.Lines(string(data)) {
		if end := strings.LastIndex(line, "/"); end > 0 {
			cover.packages = append(cover.packages, line[:end])
		}
	}
	cover.packages = slices.Compact(cover.packages)
	for _, name := range sandbox.Glob(scratch, "covmeta.*") {
		cover.hash = filepath.Ext(name)[1:]
	}
	return cover, nil
}

// buildFlags returns the flags that instrument a cell, or nil if its own flags conflict with them.
func (cover *coverage) buildFlags(goflags []string) []string {
	conflicts := func(arg string) bool {
		name := strings.TrimLeft(arg, "-")
		return strings.HasPrefix(name, "cover") || (name == "race" && testing.CoverMode() != "atomic")
	}
	if cover.packages == nil || slices.ContainsFunc(goflags, conflicts) {
		return nil
	}
	// A program writes its counters only if its main package is instrumented.
	packages := "command-line-arguments," + strings.Join(cover.packages, ",")
	return []string{"-covermode=" + testing.CoverMode(), "-coverpkg=" + packages}
}

// collect hands a cell's coverage files to package testing, which merges those whose names contain
// the hash of the test binary.
func (cover *coverage) collect(dir string) error {
	for _, file := range sandbox.Glob(dir, "cov*") {
		name := strings.Replace(filepath.Base(file), ".", "."+cover.hash, 1)
		source, err := os.Open(file)
		if err == nil {
			err = sandbox.CopyFile(filepath.Join(testCoverDir(), name), source)
			source.Close()
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("collecting coverage: %w", err)
		}
	}
	return nil
}
