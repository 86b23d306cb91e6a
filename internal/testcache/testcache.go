// Package testcache keeps "go test" from reusing a result that a change has outdated.
//
// The go command runs a test again if the test binary has changed, or a file that the test process
// itself opened. It does not see what a subprocess reads, such as the sources that "go build"
// compiles or a Python script. Code that starts such a process declares those inputs here.
//
// A declaration has no effect in TestMain, where the go command is not watching, or in a program
// that is not a test, unless [Run] started that program.
package testcache

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
)

// reportEnv names the file to which a process that [Run] started appends its inputs.
const reportEnv = "LOGBOOK_TEST_INPUTS"

// These are read before any test can change them.
var (
	startDir, _ = os.Getwd()
	startEnv    = os.Environ()
	reportFile  = os.Getenv(reportEnv)
)

// declared holds the inputs that the go command has been shown.
var declared sync.Map

// DependOn declares files and directory trees, by their paths from the root of the checkout.
func DependOn(paths ...string) {
	for _, path := range paths {
		declare(Input{Name: path})
	}
}

// DependOnPackages declares Go packages, such as "./engine/lab", with all that they import.
func DependOnPackages(packages ...string) {
	for _, name := range packages {
		declare(Input{Name: name, IsPackage: true})
	}
}

// DependOnCommand declares the sources of the logbook command.
func DependOnCommand() { DependOnPackages("./engine/cmd/logbook") }

// Run runs cmd, and returns the inputs that it and its subprocesses have declared. They become
// inputs of the caller too.
func Run(cmd *exec.Cmd) ([]Input, error) {
	report, err := os.CreateTemp("", "logbook-inputs-")
	if err != nil {
		return nil, err
	}
	defer os.Remove(report.Name())
	defer report.Close()

	cmd.Env = append(cmd.Environ(), reportEnv+"="+report.Name())
	runErr := cmd.Run()

	var inputs []Input
	for d := json.NewDecoder(report); d.More(); {
		var in Input
		if err := d.Decode(&in); err != nil {
			return nil, errors.Join(runErr, fmt.Errorf("reading the inputs of %s: %w", cmd, err))
		}
		inputs = append(inputs, in)
		declare(in)
	}
	return inputs, runErr
}

// declare panics if it fails, since the test's result could otherwise be reused wrongly.
func declare(in Input) {
	log := flag.Lookup("test.testlogfile") // set only if the go command will cache the result
	isCached := log != nil && log.Value.String() != ""
	if !isCached && reportFile == "" {
		return
	}
	if _, seen := declared.LoadOrStore(in, true); seen {
		return
	}

	var err error
	if isCached {
		err = showToGoCommand(in)
	}
	if reportFile != "" {
		err = errors.Join(err, report(in))
	}
	if err != nil {
		panic(fmt.Sprintf("testcache: declaring the input %s: %v", in.Name, err))
	}
}

// showToGoCommand calls stat on each file, so that the go command records its size and time.
func showToGoCommand(in Input) error {
	root := startDir
	for !exists(filepath.Join(root, "go.mod")) {
		if root == filepath.Dir(root) {
			return nil // outside a module, the go command tracks no files
		}
		root = filepath.Dir(root)
	}

	files, err := Files(root, in)
	for _, name := range files {
		exists(name)
	}
	return err
}

func report(in Input) error {
	f, err := os.OpenFile(reportFile, os.O_WRONLY|os.O_APPEND, 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil // this process has outlived Run
	} else if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(f).Encode(in), f.Close())
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
