package track

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"logbook/internal/fairtime"
	"logbook/internal/interrupt"
)

// Check is the result of testing one requirement.
type Check struct {
	Name    string
	State   State
	Message string // why it is failing
}

// Result is the verdict on a step.
type Result struct {
	Step   Step
	State  State
	Checks []Check
	Output string // compiler errors, or output outside any check
}

// Held counts the checks that pass.
func (r Result) Held() (n int) {
	for _, c := range r.Checks {
		if c.State == Passed {
			n++
		}
	}
	return n
}

// Judge grades the given steps on the code in mine. It returns an error only if a step cannot be run, for example
// because mine or the go command is missing. Code that does not compile gets the verdict Failing.
func Judge(ctx context.Context, root string, steps ...Step) ([]Result, error) {
	if !Started(root) {
		return nil, errors.New("the directory mine does not exist yet; run make start")
	}
	if err := updateImports(root, time.Now(), ".go", ".go.txt"); err != nil {
		return nil, err
	}

	results := make([]Result, len(steps))
	for i, s := range steps {
		var err error
		results[i], err = runStep(ctx, root, s)
		if _, lacks := errors.AsType[missingTestError](err); lacks && len(steps) > 1 {
			continue // when grading several steps, report this one as not started
		}
		if err != nil {
			return nil, err
		}
		if len(steps) == 1 { // no snapshots when grading several steps: the reader may be midway through one
			if err := saveSnapshot(root, results[i]); err != nil {
				return nil, err
			}
		}
	}
	return results, nil
}

// A missingTestError means that mine lacks a step's test, because it predates the step or the test was deleted.
type missingTestError struct{ Step }

func (e missingTestError) Error() string {
	file := fmt.Sprintf("%s/%s/%s_test.go", mine, e.Part, e.Part)
	return fmt.Sprintf("%s has no TestLesson%s; delete the file and run make start to get the current version", file, e.Lesson)
}

// position matches a source location. Compiler errors and panics have one; failures of the go command itself do not.
var position = regexp.MustCompile(`\.go:\d+`)

// stepTimeout ends a test that hangs outside its checks, which have shorter limits.
const stepTimeout = 3 * time.Minute

func runStep(ctx context.Context, root string, s Step) (Result, error) {
	r := Result{Step: s, State: NotBegun}
	if _, err := os.Stat(filepath.Join(root, mine, s.Part)); err != nil {
		return r, fmt.Errorf("%s/%s is missing; run make start to restore it", mine, s.Part)
	}
	limit, cancel := fairtime.WithTimeout(ctx, stepTimeout) // that of go test is on the wall clock
	defer cancel()
	// Vet could fail a correct answer over a debugging Printf.
	cmd := exec.CommandContext(limit, "go", "test", "-json", "-vet=off", "-timeout", "0", "-run", "^TestLesson"+s.Lesson+"$", "./"+mine+"/"+s.Part)
	cmd.Dir = root
	var out, problems bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &problems
	err := interrupt.RunGroup(cmd)
	if errors.Is(limit.Err(), context.DeadlineExceeded) && ctx.Err() == nil {
		r.State = Failing
		r.Output = fmt.Sprintf("timed out after %v: look for an infinite loop or a deadlock, "+
			"also in init functions\n", stepTimeout)
		return r, nil
	}
	if _, ended := errors.AsType[*exec.ExitError](err); err != nil && !ended || ctx.Err() != nil {
		return r, fmt.Errorf("running go test: %w", errors.Join(err, ctx.Err()))
	}
	failed := err != nil
	if err := r.read(&out); err != nil {
		return r, err
	}
	r.Output += problems.String()
	if len(r.Checks) == 0 && !failed {
		return r, missingTestError{s}
	}
	if len(r.Checks) == 0 && !position.MatchString(r.Output) {
		return r, fmt.Errorf("cannot run go test on %s/%s: %w\n%s", mine, s.Part, err, strings.TrimSpace(r.Output))
	}
	r.Output = abridge(r.Output)
	switch held := r.Held(); {
	case failed:
		r.State = Failing
	case held == len(r.Checks):
		r.State = Passed
	case held > 0:
		r.State = Failing // the other checks were skipped as not implemented
	}
	return r, nil
}

// event is a line of go test -json.
type event struct {
	Action, Package, Test, Output, OutputType string
}

var (
	statusLine = regexp.MustCompile(`^\s*(===|---|PASS$|FAIL$|FAIL\s|ok\s|\?\s)`)
	location   = regexp.MustCompile(`^ {4}\S+\.go:\d+: `)
)

// read parses the output of go test -json into r.
func (r *Result) read(from io.Reader) error {
	output := map[string]*strings.Builder{}
	running := "" // the check in progress
	sent := ""    // the last request to the reader's broker
	for d := json.NewDecoder(from); ; {
		var e event
		if err := d.Decode(&e); errors.Is(err, io.EOF) {
			if running != "" {
				message := abridge(describeExit(output[running].String()))
				if sent != "" {
					message += "\nthe grader last sent " + sent
				}
				r.Checks = append(r.Checks, Check{strings.ReplaceAll(running, "_", " "), Failing, message})
			}
			return nil
		} else if err != nil {
			return fmt.Errorf("parsing the output of go test: %w", err)
		}
		_, name, isCheck := strings.Cut(e.Test, "/")
		if output[name] == nil {
			output[name] = &strings.Builder{}
		}
		switch e.Action {
		case "run":
			if isCheck {
				running = name
			}
		case "output", "build-output":
			if before, request, ok := strings.Cut(e.Output, "judge sends: "); ok {
				e.Output = before
				sent = strings.TrimSpace(request)
			}
			if !statusLine.MatchString(e.Output) {
				output[name].WriteString(strings.TrimPrefix(location.ReplaceAllString(e.Output, ""), "        "))
			}
		case "pass", "fail", "skip":
			state := map[string]State{"pass": Passed, "fail": Failing, "skip": NotBegun}[e.Action]
			if isCheck {
				running = ""
				r.Checks = append(r.Checks, Check{strings.ReplaceAll(name, "_", " "), state, checkMessage(state, output[name].String())})
			} else if state == Failing && len(r.Checks) == 0 {
				r.Output = output[name].String()
			}
		}
	}
}

var (
	crashLine = regexp.MustCompile(`(?m)^(panic|fatal error): .+$`)
	userFrame = regexp.MustCompile(`(?m)^\t\S.*/` + mine + `/[^/]+/([^/]+\.go:\d+)`)
)

// describeExit explains from its output why the test process exited during a check.
func describeExit(output string) string {
	output = strings.TrimSpace(output)
	cause := crashLine.FindString(output)
	if cause == "" {
		return strings.TrimSpace("the process exited during this check: does your code call os.Exit or log.Fatal?\n" + output)
	}
	if place := userFrame.FindStringSubmatch(output); place != nil {
		cause += ", at " + place[1]
	}
	return "the process crashed: " + cause
}
