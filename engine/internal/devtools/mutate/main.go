// Mutate injects bugs into the engine, one at a time, and checks that a test catches each. It tries the cheapest tests
// first: those of the changed package, then those of its dependents or the simulator.
//
//	go run ./engine/internal/devtools/mutate             # try every bug
//	go run ./engine/internal/devtools/mutate NAME...     # try only the named bugs
//	go run ./engine/internal/devtools/mutate -simulator  # use only the simulator for replication and transaction bugs (slow)
//
// Source files are never modified: each bug is compiled in with the go tool's -overlay flag.
package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

var simulatorOnly = flag.Bool("simulator", false, "skip the package tests for bugs that the simulator must find")

func main() {
	flag.Parse()
	chosen := mutants
	if flag.NArg() > 0 {
		chosen = nil
	}
	for _, name := range flag.Args() {
		i := slices.IndexFunc(mutants, func(m mutant) bool { return m.name == name })
		if i < 0 {
			fmt.Fprintf(os.Stderr, "mutate: unknown mutant %q; the names are in engine/internal/devtools/mutate\n", name)
			os.Exit(2)
		}
		chosen = append(chosen, mutants[i])
	}
	var survived, failed atomic.Int64
	var running sync.WaitGroup
	slots := make(chan struct{}, 2) // test two mutants at a time, since building one uses only about one core
	for _, m := range chosen {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			start := time.Now()
			switch by, err := m.run(); {
			case err != nil:
				failed.Add(1)
				fmt.Printf("ERROR     %-28s %v\n", m.name, err)
			case by == "":
				survived.Add(1)
				fmt.Printf("SURVIVED  %-28s %s\n", m.name, m.bug)
			default:
				fmt.Printf("caught    %-28s %s\n          by %s, in %.1fs\n", m.name, m.bug, by, time.Since(start).Seconds())
			}
		})
	}
	running.Wait()
	missed := int(survived.Load() + failed.Load())
	fmt.Printf("%d mutants, %d caught, %d survived, %d could not be tested\n", len(chosen), len(chosen)-missed, survived.Load(), failed.Load())
	if missed > 0 {
		os.Exit(1)
	}
}

// mutatedSource returns the mutated file: its path and its content.
func (m mutant) mutatedSource() (string, []byte, error) {
	path, err := filepath.Abs(filepath.Join("engine", filepath.FromSlash(m.file)))
	if err != nil {
		return "", nil, err
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return "", nil, err
	}
	if n := bytes.Count(data, []byte(m.old)); n != 1 {
		return "", nil, fmt.Errorf("the text to mutate, %q, occurs %d times in engine/%s instead of once; update the mutant", m.old, n, m.file)
	}
	return path, bytes.Replace(data, []byte(m.old), []byte(m.new), 1), nil
}

// seedLine matches the line of test output in which the simulator reports a failing seed or a violated invariant.
var seedLine = regexp.MustCompile(`(?m)(\S+ \S+, seed \d+: .*|violates the invariant [^:]*)`)

var failureLine = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)|^panic: (.*)`)

// run tests the mutant and returns the first test that fails, or "".
func (m mutant) run() (string, error) {
	path, mutated, err := m.mutatedSource()
	if err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp("", "mutant-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "mutant.go")
	if err := os.WriteFile(file, mutated, 0o644); err != nil {
		return "", err
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {path: file}})
	if err != nil {
		return "", err
	}
	overlayFile := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(overlayFile, overlay, 0o644); err != nil {
		return "", err
	}
	for _, stage := range m.testArguments() {
		args := append([]string{"test", "-vet=off", "-failfast", "-timeout", "15m", "-overlay", overlayFile}, stage...)
		if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
			return explainFailure(out, slices.Contains(stage, "./engine/sim"))
		}
	}
	return "", nil
}

// storagePackages lists the packages whose tests can catch an injected storage bug, lowest layer first.
var storagePackages = []string{"internal/storage/disk", "vfs", "commitlog", "commitlog/logtest", "node", "group",
	"internal/broker/coordinator", "service", "internal/broker/kafka"}

// testedByService lists the packages that the tests in engine/service also cover. For a bug injected into one of them,
// those tests run before the slower simulator.
var testedByService = []string{"internal/broker/coordinator", "node", "internal/broker/transaction"}

// testArguments returns the arguments of each "go test" command that may catch the mutant, cheapest first.
func (m mutant) testArguments() (stages [][]string) {
	if name, ok := strings.CutPrefix(m.claim, "TestL"); ok {
		return [][]string{{"./tutorials/" + name[:2] + "-...", "-run", "^" + m.claim + "$"}}
	}
	own := path.Dir(m.file)
	packages := storagePackages[slices.Index(storagePackages, own)+1:]
	switch {
	case m.seeds == quorumSeeds:
		packages = []string{"controller/..."}
	case m.seeds > 0 && slices.Contains(testedByService, own):
		packages = []string{"service"}
	case m.seeds > 0:
		packages = nil
	}
	packages = append([]string{own}, packages...)
	if m.seeds == 0 || m.seeds == quorumSeeds || !*simulatorOnly {
		for _, p := range packages {
			stages = append(stages, []string{"./engine/" + p, "-timeout", "2m"})
		}
	}
	if m.seeds > 0 {
		seeds := fmt.Sprint(m.seeds)
		return append(stages, []string{
			"-tags", "exhaustive", "./engine/sim", "-run", "^" + m.test + "$", "-seeds", seeds, "-swarm", seeds,
		})
	}
	// Run the tests that crash or fail at every disk operation second, because they are the quickest to find a missing
	// fsync.
	stages = slices.Insert(stages, 1, []string{"-tags", "exhaustive", "./engine/" + own, "-run", "Crash|EveryFailing"})
	for _, p := range packages {
		stages = append(stages, []string{"-tags", "exhaustive", "./engine/" + p})
	}
	return stages
}

// explainFailure extracts the name of the failed test, or the failed simulator seed, from "go test" output.
func explainFailure(out []byte, simulated bool) (string, error) {
	if strings.Contains(string(out), "[build failed]") {
		return "", fmt.Errorf("the mutant does not compile:\n%s", out)
	}
	if simulated {
		// Count the bug as caught only if the simulator reported a violated guarantee, and not if the test merely timed out.
		if found := seedLine.FindSubmatch(out); found != nil {
			return "the simulator, " + string(found[1]), nil
		}
		return "", fmt.Errorf("the simulator test failed, but its output names no failing seed:\n%s", out)
	}
	if found := failureLine.FindSubmatch(out); found != nil {
		return string(found[1]) + string(found[2]), nil
	}
	return "", fmt.Errorf("\"go test\" failed, but its output names no failing test:\n%s", out)
}
