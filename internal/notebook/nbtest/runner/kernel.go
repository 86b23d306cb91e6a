package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"logbook/internal/notebook/nbtest/expect"
	"logbook/internal/notebook/nbtest/sandbox"
)

// A kernel holds what GoNB keeps from cell to cell, other than declarations.
type kernel struct {
	notebook
	testDir  string
	saved    map[int]expect.Output // by the number of the cell; empty without the notebook
	coverage *coverage
	grace    time.Duration // how long before the timeout of go test a cell is stopped

	movedOriginal bool  // some run has left one of the user's files in its copy
	startErr      error // why no run can start

	// These last for one run of the notebook.
	scratch   string
	started   time.Time // by the clock of the file system, which may lag
	files     *sandbox.Files
	mayMove   bool // a cell or a script may move a file into the copy
	group     int  // the process group of the cells
	stopGroup func()
	dir       string
	env       []string
	results   map[*cell]*result
	reported  map[string]bool // by the name of the test
	second    *kernel         // runs the notebook again, to tell noise from a change

	ctx     context.Context
	current *result
}

var (
	errTimeout = errors.New("it did not finish within the timeout of go test")
	errBuild   = errors.New("it does not build")
)

// runThrough runs each cell up to last that has not run yet, and returns the result of last.
func (k *kernel) runThrough(t *testing.T, last *cell) *result {
	t.Helper()
	if k.startErr != nil {
		t.Fatalf("%s did not start; see the first failure", k.name)
	}
	if k.results == nil || k.reported[t.Name()] { // go test -count repeats the tests
		k.startErr = errors.Join(k.restart(), k.preventCaching())
		if k.startErr != nil {
			t.Fatalf("%s did not start: %v", k.name, k.startErr)
		}
	}
	k.reported[t.Name()] = true

	k.ctx = t.Context()
	if deadline, ok := t.Deadline(); ok {
		left := time.Until(deadline)
		k.grace = cmp.Or(k.grace, max(left/10, min(left/3, 4*time.Second)))
		var cancel context.CancelFunc
		k.ctx, cancel = context.WithDeadline(k.ctx, deadline.Add(-k.grace))
		defer cancel()

		// As in the kernel, a cell lasts while a background job holds its output, so end those too.
		overdue := time.AfterFunc(left-k.grace/2, k.killGroup)
		defer overdue.Stop()
	}

	for _, c := range k.cells {
		if c.number > last.number || k.results[c] != nil {
			continue
		}
		if k.ctx.Err() != nil {
			t.Fatalf("%s, cell %d did not start before the timeout of go test", k.name, last.number)
		}
		r := k.run(c)
		k.results[c] = r
		skipped := errors.Is(r.err, errKeyboard)
		if r.err != nil && c != last && !skipped && !c.expects(r.err) {
			t.Logf("%s, cell %d, which runs first, failed: %v\n%s", k.name, c.number, r.err, r.printed())
		}
	}
	return k.results[last]
}

// restart begins a run that sees no file or process of the one before.
func (k *kernel) restart() error {
	k.stop()
	if err := k.paths.CheckMoved(); err != nil {
		return err
	}

	scratch, err := os.MkdirTemp("", "notebook-")
	if err != nil {
		return err
	}
	if k.scratch, err = filepath.EvalSymlinks(scratch); err != nil {
		return err
	}

	info, err := os.Stat(k.scratch)
	if err != nil {
		return err
	}
	k.started = info.ModTime()

	stopGroup, keepScratch := k.startGroup()
	k.stopGroup = stopGroup

	root := filepath.Join(k.scratch, "files")
	k.files, err = sandbox.Prepare(root, filepath.Dir(k.testDir), k.paths)
	if err != nil {
		return err
	}

	// A cell may move an original into the copy, and only stop checks that.
	k.mayMove = k.paths.MayMove || k.files.HasMove()
	if k.mayMove || k.files.Links() != nil {
		keepScratch()
	}

	const separator = string(filepath.ListSeparator)
	k.results = map[*cell]*result{}
	k.reported = map[string]bool{}
	k.dir = k.files.Root + k.files.Dir
	k.env = append(os.Environ(),
		"GONB_PIPE=",
		"GONB_DIR="+k.dir,
		"GONB_TMP_DIR="+filepath.Join(k.scratch, "gonb"),
		"LOGBOOK_LAB="+filepath.Join(k.scratch, "lab"),
		"PATH="+os.Getenv("PATH")+separator+filepath.Join(k.scratch, "bin"),
		activeEnv+"="+k.testDir+separator+k.digest+separator+os.Getenv(activeEnv))

	return errors.Join(k.guardCommits(), os.MkdirAll(k.getenv("GONB_TMP_DIR"), 0o755))
}

// preventCaching keeps the go command, which does not see what a child process reads, from reusing
// a result. It does not if the test has visited a directory that is gone, as that of the test binary
// will be.
func (k *kernel) preventCaching() error {
	executable, err := os.Executable()
	return errors.Join(err, os.Chdir(filepath.Dir(executable)), os.Chdir(k.testDir))
}

// stop ends the current run, if there is one.
func (k *kernel) stop() {
	if k.scratch == "" {
		return
	}
	if k.second != nil {
		k.second.stop()
		k.second = nil
	}
	cleanup(filepath.Join(k.scratch, "lab"))
	k.stopGroup()
	if !k.mustKeepScratch() {
		os.RemoveAll(k.scratch)
	}
	k.scratch = ""
	k.results = nil
}

// output returns what a cell has printed, as it would be in the kernel.
func (k *kernel) output(r *result) expect.Output {
	return expect.Output{Stdout: k.asInKernel(r.stdout.String()), Stderr: k.asInKernel(r.stderr.String())}
}

// asInKernel replaces the file names that a cell prints only in a test.
func (k *kernel) asInKernel(output string) string {
	output = strings.ReplaceAll(output, k.files.Root+k.files.Dir, filepath.Dir(k.testDir))
	output = strings.ReplaceAll(output, k.files.Root, "")
	return regexp.MustCompile(regexp.QuoteMeta(k.name)+`#cell\d+`).ReplaceAllString(output, "main.go")
}

func (k *kernel) run(c *cell) *result {
	r := &result{}
	if k.solved && !c.isTest() { // nothing reads the whole output
		r.stdout.limit, r.stderr.limit = keptOutput, keptOutput
	}
	k.current = r
	verdicts := filepath.Join(k.scratch, fmt.Sprint("verdicts", c.number))
	k.setenv(VerdictsEnv, verdicts)
	k.setenv(MarkdownEnv, "print")
	if c.ignoresRich {
		k.setenv(MarkdownEnv, "")
	}
	if c.commands != nil {
		c.commands(k)
	}
	if r.capture != nil {
		defer r.capture.Close()
	}

	switch {
	case r.err != nil:
	case c.file != "":
		r.err = k.runSeparate(c)
	case c.main != nil || c.tests != nil:
		r.err = k.runShared(c)
	}

	grades, err := ReadGrades(verdicts)
	r.grades = grades
	r.err = cmp.Or(k.takeRefusal(), r.err, err)
	return r
}

// runShared runs a cell whose code is in the test binary.
func (k *kernel) runShared(c *cell) error {
	executable, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := k.process(executable)
	cmd.Env = append(cmd.Env, cellEnv+"="+c.id())
	if c.isTest() {
		cmd.Args = append(cmd.Args, "-test.v", "-test.run=^("+strings.Join(c.tests, "|")+")$")
	}
	return k.runProgram(c, cmd, testCoverDir())
}

// runSeparate builds and runs a cell that has a file of its own.
func (k *kernel) runSeparate(c *cell) (err error) {
	if k.coverage == nil {
		if k.coverage, err = newCoverage(k.scratch); err != nil {
			return err
		}
	}

	binary := filepath.Join(k.scratch, "cell.exe")
	args := []string{"build", "-o", binary}
	if c.isTest() {
		args = []string{"test", "-c", "-vet=off", "-o", binary}
	}
	coverFlags := k.coverage.buildFlags(c.goflags)
	args = slices.Concat(args, coverFlags, buildFlags(c.goflags), []string{c.file})
	if err := k.build(args...); err != nil {
		return err
	}

	cmd := k.process(binary, c.args...)
	if coverFlags == nil {
		return k.runProgram(c, cmd, "")
	}
	coverDir, err := os.MkdirTemp(k.scratch, "cover")
	if err != nil {
		return err
	}
	err = k.runProgram(c, cmd, coverDir)
	return errors.Join(err, k.coverage.collect(coverDir))
}

// buildFlags returns the flags that this binary was built with, and then a cell's own. The
// tags of both apply.
func buildFlags(goflags []string) (flags []string) {
	tags := Tags(goflags)
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			switch s.Key {
			case "-race", "-asan", "-msan", "-trimpath", "-gcflags", "-ldflags":
				flags = append(flags, s.Key+"="+s.Value)
			case "-tags":
				tags += "," + s.Value
			}
		}
	}

	flags = append(flags, goflags...)
	if tags != "" {
		flags = append(flags, "-tags="+tags)
	}
	return flags
}

// Tags returns the build tags in some flags, separated by commas.
func Tags(goflags []string) (tags string) {
	for i, arg := range goflags {
		name, value, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if name == "tags" && hasValue {
			tags = value
		} else if name == "tags" && i+1 < len(goflags) {
			tags = goflags[i+1]
		}
	}
	return strings.ReplaceAll(tags, " ", ",")
}

func (k *kernel) runProgram(c *cell, cmd *exec.Cmd, coverDir string) error {
	if c.isTest() {
		cmd.Args = append(cmd.Args, c.testFlags()...)
	}
	if coverDir != "" {
		cmd.Env = append(cmd.Env, "GOCOVERDIR="+coverDir)
		if c.isTest() {
			cmd.Args = slices.Insert(cmd.Args, 1, "-test.gocoverdir="+coverDir)
		}
	}
	if capture := k.current.capture; capture != nil {
		cmd.Stdout = io.MultiWriter(cmd.Stdout, capture)
		cmd.Stderr = io.MultiWriter(cmd.Stderr, capture)
	}

	// On SIGQUIT, a Go program prints its goroutines and exits.
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGQUIT) }
	if c.mayReadKeyboard {
		return k.waitWithoutKeyboard(cmd)
	}
	return k.wait(cmd)
}

func (k *kernel) build(args ...string) error {
	cmd := exec.CommandContext(k.ctx, "go", args...)
	cmd.Dir = k.testDir
	cmd.Env = append(slices.Clone(k.env), "PWD="+k.testDir)
	out, err := cmd.CombinedOutput()
	switch {
	case err == nil:
		return nil
	case k.ctx.Err() != nil:
		return errTimeout
	}
	return fmt.Errorf("%w: go %s: %w\n%s", errBuild, args[0], err, out)
}

func (k *kernel) process(name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(k.ctx, name, args...)
	cmd.Dir = k.dir
	cmd.Env = append(slices.Clone(k.env), "PWD="+k.dir)
	cmd.Stdout, cmd.Stderr = &k.current.stdout, &k.current.stderr
	if k.group != 0 {
		cmd.SysProcAttr = groupAttributes(k.group)
	}
	return cmd
}

func (k *kernel) wait(cmd *exec.Cmd) error {
	return k.outcome(cmd.Run())
}

// outcome returns what the error of a cell's process means for the cell.
func (k *kernel) outcome(err error) error {
	if k.ctx.Err() != nil {
		return errTimeout
	}
	return err
}

// startGroup starts a process group for the cells, which is killed when stop is called or this
// process dies. So what a cell leaves running ends with the test, as it ends with the kernel. The
// scratch directory is then removed, even after Ctrl-C, unless keepScratch has been called.
func (k *kernel) startGroup() (stop, keepScratch func()) {
	leader := exec.Command("sh", "-c", "read line; kill -s KILL 0")
	leader.SysProcAttr = groupAttributes(0)
	pipe, inErr := leader.StdinPipe()
	alive, outErr := leader.StdoutPipe()
	if leader.SysProcAttr == nil || inErr != nil || outErr != nil || leader.Start() != nil {
		return func() {}, func() {}
	}
	k.group = leader.Process.Pid

	remover := exec.Command("sh", "-c", `read line; rm -rf -- "$0"`, k.scratch)
	remover.SysProcAttr = groupAttributes(0)
	remover.Stdin = alive
	_ = remover.Start() // a run that ends normally does not need it

	stop = func() {
		pipe.Close()
		_ = leader.Wait() // it kills itself
		_ = remover.Wait()
	}
	keepScratch = func() {
		if remover.Process != nil {
			_ = remover.Process.Kill()
		}
	}
	return stop, keepScratch
}

// killGroup kills the processes of the cells.
func (k *kernel) killGroup() {
	if k.group != 0 {
		_ = exec.Command("sh", "-c", fmt.Sprint("kill -s KILL -- -", k.group)).Run() // it may have ended
	}
}

// groupAttributes returns the attributes that put a process in a group, or nil on Windows, which lacks these fields.
func groupAttributes(id int) *syscall.SysProcAttr {
	attributes := &syscall.SysProcAttr{}
	fields := reflect.ValueOf(attributes).Elem()
	if !fields.FieldByName("Setpgid").IsValid() {
		return nil
	}
	fields.FieldByName("Setpgid").SetBool(true)
	fields.FieldByName("Pgid").SetInt(int64(id))
	return attributes
}

// The methods below are the kernel's commands. After one has failed, the rest of the cell does not run.

// shell is a line that starts with !.
func (k *kernel) shell(line string) { k.runCommand(k.bash(line)) }

func (k *kernel) bash(line string) *exec.Cmd {
	cmd := k.process("bash", "-c", line)
	cmd.Args[0] = "/bin/bash" // as in the kernel, since bash puts this name in its error messages
	return cmd
}

// shellInTemp is a line that starts with !*.
func (k *kernel) shellInTemp(line string) {
	cmd := k.bash(line)
	cmd.Dir = k.getenv("GONB_TMP_DIR")
	k.runCommand(cmd)
}

// script is %%script, %%bash or %%sh.
func (k *kernel) script(input, name string, args ...string) {
	cmd := k.process(name, args...)
	cmd.Stdin = strings.NewReader(input)
	k.runCommand(cmd)
}

// runCommand runs a shell command. As in the kernel, a failure prints its status, and the cell
// goes on.
func (k *kernel) runCommand(cmd *exec.Cmd) {
	r := k.current
	if r.err != nil {
		return
	}
	r.err = k.wait(cmd)
	if exit, ok := errors.AsType[*exec.ExitError](r.err); ok {
		fmt.Fprintln(&r.stderr, exit)
		r.exit = exit
		r.err = nil
	}
}

// install builds a command for the shell, unless one of that name is on the PATH.
func (k *kernel) install(pkg string) {
	if _, err := exec.LookPath(filepath.Base(pkg)); err == nil || k.current.err != nil {
		return
	}
	if err := k.build("build", "-buildvcs=false", "-o", filepath.Join(k.scratch, "bin")+"/", pkg); err != nil {
		k.current.err = fmt.Errorf("%s is not on the PATH, and cannot be built; run: go get -tool %s\n%w", filepath.Base(pkg), pkg, err)
	}
}

// omit stands for a command that cannot run in a test.
func (k *kernel) omit(command string) { k.current.omitted = append(k.current.omitted, command) }

// setenv is %env.
func (k *kernel) setenv(name, value string) {
	if k.current.err == nil {
		k.env = append(k.env, name+"="+value)
	}
}

func (k *kernel) getenv(name string) string {
	for _, entry := range slices.Backward(k.env) {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value
		}
	}
	return ""
}

// cd is %cd.
func (k *kernel) cd(dir string) {
	dir = k.path(dir)
	_, err := os.Stat(dir + "/.")
	k.current.err = cmp.Or(k.current.err, err)
	if k.current.err == nil {
		k.dir = dir
		k.setenv("GONB_DIR", dir)
	}
}

// writeFile is %%writefile. The mode is "truncate" or "append".
func (k *kernel) writeFile(name, mode, text string) {
	if f := k.create(name, mode); f != nil {
		_, err := f.WriteString(text)
		k.current.err = errors.Join(err, f.Close())
	}
}

// capture is %capture.
func (k *kernel) capture(name, mode string) { k.current.capture = k.create(name, mode) }

func (k *kernel) create(name, mode string) (f *os.File) {
	flags := os.O_WRONLY | os.O_CREATE | os.O_TRUNC
	if mode == "append" {
		flags = os.O_WRONLY | os.O_CREATE | os.O_APPEND
	}
	if k.current.err == nil {
		f, k.current.err = os.OpenFile(k.path(os.Expand(name, k.getenv)), flags, 0o644)
	}
	return f
}

func (k *kernel) path(name string) string {
	if name == "~" || strings.HasPrefix(name, "~/") {
		name = k.getenv("HOME") + name[1:]
	}
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(k.dir, name)
}
