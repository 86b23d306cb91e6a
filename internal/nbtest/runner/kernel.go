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
)

// A notebookKernel holds what GoNB keeps from cell to cell, other than declarations.
type notebookKernel struct {
	notebookTest
	testDir  string
	saved    map[int]NotebookOutput // by the number of the cell; empty without the notebook
	coverage *notebookCoverage
	grace    time.Duration // how long before the timeout of go test a cell is stopped

	movedOriginal bool  // some run has left one of the user's files in its copy
	startErr      error // why no run can start

	// These last for one run of the notebook.
	scratch   string
	started   time.Time // by the clock of the file system, which may lag
	files     *notebookFiles
	mayMove   bool // a cell or a script may move a file into the copy
	group     int  // the process group of the cells
	stopGroup func()
	dir       string
	env       []string
	results   map[*notebookCell]*notebookResult
	reported  map[string]bool // by the name of the test

	ctx     context.Context
	current *notebookResult
}

var (
	errNotebookTimeout = errors.New("it did not finish within the timeout of go test")
	errNotebookBuild   = errors.New("it does not build")
)

// runThrough runs each cell up to last that has not run yet, and returns the result of last.
func (k *notebookKernel) runThrough(t *testing.T, last *notebookCell) *notebookResult {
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
		skipped := errors.Is(r.err, errNotebookKeyboard)
		if r.err != nil && c != last && !skipped && !c.expects(r.err) {
			t.Logf("%s, cell %d, which runs first, failed: %v\n%s", k.name, c.number, r.err, r.printed())
		}
	}
	return k.results[last]
}

// restart begins a run that sees no file or process of the one before.
func (k *notebookKernel) restart() error {
	k.stop()
	if err := k.paths.checkMoved(); err != nil {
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
	k.files, err = notebookPrepare(root, filepath.Dir(k.testDir), k.paths, notebookDefaultLimits)
	if err != nil {
		return err
	}

	// A cell may move an original into the copy, and only stop checks that.
	k.mayMove = k.paths.MayMove || k.files.hasMove()
	if k.mayMove || k.files.links() != nil {
		keepScratch()
	}

	const separator = string(filepath.ListSeparator)
	k.results = map[*notebookCell]*notebookResult{}
	k.reported = map[string]bool{}
	k.dir = k.files.root + k.files.dir
	k.env = append(os.Environ(),
		"GONB_PIPE=",
		"GONB_DIR="+k.dir,
		"GONB_TMP_DIR="+filepath.Join(k.scratch, "gonb"),
		"LOGBOOK_LAB="+filepath.Join(k.scratch, "lab"),
		"PATH="+os.Getenv("PATH")+separator+filepath.Join(k.scratch, "bin"),
		notebookActiveEnv+"="+k.testDir+separator+k.digest+separator+os.Getenv(notebookActiveEnv))

	return errors.Join(k.guardCommits(), os.MkdirAll(k.getenv("GONB_TMP_DIR"), 0o755))
}

// preventCaching keeps the go command, which does not see what a child process reads, from reusing
// a result. It does not if the test has visited a directory that is gone, as that of the test binary
// will be.
func (k *notebookKernel) preventCaching() error {
	executable, err := os.Executable()
	return errors.Join(err, os.Chdir(filepath.Dir(executable)), os.Chdir(k.testDir))
}

// stop ends the current run, if there is one.
func (k *notebookKernel) stop() {
	if k.scratch == "" {
		return
	}
	notebookCleanup(filepath.Join(k.scratch, "lab"))
	k.stopGroup()
	if !k.mustKeepScratch() {
		os.RemoveAll(k.scratch)
	}
	k.scratch = ""
	k.results = nil
}

// asInKernel replaces the file names that a cell prints only in a test.
func (k *notebookKernel) asInKernel(output string) string {
	output = strings.ReplaceAll(output, k.files.root+k.files.dir, filepath.Dir(k.testDir))
	output = strings.ReplaceAll(output, k.files.root, "")
	return regexp.MustCompile(regexp.QuoteMeta(k.name)+`#cell\d+`).ReplaceAllString(output, "main.go")
}

func (k *notebookKernel) run(c *notebookCell) *notebookResult {
	r := &notebookResult{}
	if k.solved && !c.isTest() { // nothing reads the whole output
		r.stdout.limit, r.stderr.limit = notebookKeptOutput, notebookKeptOutput
	}
	k.current = r
	verdicts := filepath.Join(k.scratch, fmt.Sprint("verdicts", c.number))
	k.setenv(NotebookVerdictsEnv, verdicts)
	k.setenv(NotebookMarkdownEnv, "print")
	if c.ignoresRich {
		k.setenv(NotebookMarkdownEnv, "")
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

	grades, err := NotebookReadGrades(verdicts)
	r.grades = grades
	r.err = cmp.Or(k.takeRefusal(), r.err, err)
	return r
}

// runShared runs a cell whose code is in the test binary.
func (k *notebookKernel) runShared(c *notebookCell) error {
	executable, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := k.process(executable)
	cmd.Env = append(cmd.Env, notebookCellEnv+"="+c.id())
	if c.isTest() {
		cmd.Args = append(cmd.Args, "-test.v", "-test.run=^("+strings.Join(c.tests, "|")+")$")
	}
	return k.runProgram(c, cmd, notebookCoverDir())
}

// runSeparate builds and runs a cell that has a file of its own.
func (k *notebookKernel) runSeparate(c *notebookCell) (err error) {
	if k.coverage == nil {
		if k.coverage, err = newNotebookCoverage(k.scratch); err != nil {
			return err
		}
	}

	binary := filepath.Join(k.scratch, "cell.exe")
	args := []string{"build", "-o", binary}
	if c.isTest() {
		args = []string{"test", "-c", "-vet=off", "-o", binary}
	}
	coverFlags := k.coverage.buildFlags(c.goflags)
	args = slices.Concat(args, coverFlags, notebookBuildFlags(c.goflags), []string{c.file})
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

// notebookBuildFlags returns the flags that this binary was built with, and then a cell's own. The
// tags of both apply.
func notebookBuildFlags(goflags []string) (flags []string) {
	tags := NotebookTags(goflags)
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

// NotebookTags returns the build tags in some flags, separated by commas.
func NotebookTags(goflags []string) (tags string) {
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

func (k *notebookKernel) runProgram(c *notebookCell, cmd *exec.Cmd, coverDir string) error {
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

func (k *notebookKernel) build(args ...string) error {
	cmd := exec.CommandContext(k.ctx, "go", args...)
	cmd.Dir = k.testDir
	cmd.Env = append(slices.Clone(k.env), "PWD="+k.testDir)
	out, err := cmd.CombinedOutput()
	switch {
	case err == nil:
		return nil
	case k.ctx.Err() != nil:
		return errNotebookTimeout
	}
	return fmt.Errorf("%w: go %s: %w\n%s", errNotebookBuild, args[0], err, out)
}

func (k *notebookKernel) process(name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(k.ctx, name, args...)
	cmd.Dir = k.dir
	cmd.Env = append(slices.Clone(k.env), "PWD="+k.dir)
	cmd.Stdout, cmd.Stderr = &k.current.stdout, &k.current.stderr
	if k.group != 0 {
		cmd.SysProcAttr = notebookGroup(k.group)
	}
	return cmd
}

func (k *notebookKernel) wait(cmd *exec.Cmd) error {
	return k.outcome(cmd.Run())
}

// outcome returns what the error of a cell's process means for the cell.
func (k *notebookKernel) outcome(err error) error {
	if k.ctx.Err() != nil {
		return errNotebookTimeout
	}
	return err
}

// startGroup starts a process group for the cells, which is killed when stop is called or this
// process dies. So what a cell leaves running ends with the test, as it ends with the kernel. The
// scratch directory is then removed, even after Ctrl-C, unless keepScratch has been called.
func (k *notebookKernel) startGroup() (stop, keepScratch func()) {
	leader := exec.Command("sh", "-c", "read line; kill -s KILL 0")
	leader.SysProcAttr = notebookGroup(0)
	pipe, inErr := leader.StdinPipe()
	alive, outErr := leader.StdoutPipe()
	if leader.SysProcAttr == nil || inErr != nil || outErr != nil || leader.Start() != nil {
		return func() {}, func() {}
	}
	k.group = leader.Process.Pid

	remover := exec.Command("sh", "-c", `read line; rm -rf -- "$0"`, k.scratch)
	remover.SysProcAttr = notebookGroup(0)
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
func (k *notebookKernel) killGroup() {
	if k.group != 0 {
		_ = exec.Command("sh", "-c", fmt.Sprint("kill -s KILL -- -", k.group)).Run() // it may have ended
	}
}

// notebookGroup returns the attributes that put a process in a group, or nil on Windows, which lacks these fields.
func notebookGroup(id int) *syscall.SysProcAttr {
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
func (k *notebookKernel) shell(line string) { k.runCommand(k.bash(line)) }

func (k *notebookKernel) bash(line string) *exec.Cmd {
	cmd := k.process("bash", "-c", line)
	cmd.Args[0] = "/bin/bash" // as in the kernel, since bash puts this name in its error messages
	return cmd
}

// shellInTemp is a line that starts with !*.
func (k *notebookKernel) shellInTemp(line string) {
	cmd := k.bash(line)
	cmd.Dir = k.getenv("GONB_TMP_DIR")
	k.runCommand(cmd)
}

// script is %%script, %%bash or %%sh.
func (k *notebookKernel) script(input, name string, args ...string) {
	cmd := k.process(name, args...)
	cmd.Stdin = strings.NewReader(input)
	k.runCommand(cmd)
}

// runCommand runs a shell command. As in the kernel, a failure prints its status, and the cell
// goes on.
func (k *notebookKernel) runCommand(cmd *exec.Cmd) {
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
func (k *notebookKernel) install(pkg string) {
	if _, err := exec.LookPath(filepath.Base(pkg)); err == nil || k.current.err != nil {
		return
	}
	if err := k.build("build", "-buildvcs=false", "-o", filepath.Join(k.scratch, "bin")+"/", pkg); err != nil {
		k.current.err = fmt.Errorf("%s is not on the PATH, and cannot be built; run: go get -tool %s\n%w", filepath.Base(pkg), pkg, err)
	}
}

// omit stands for a command that cannot run in a test.
func (k *notebookKernel) omit(command string) { k.current.omitted = append(k.current.omitted, command) }

// setenv is %env.
func (k *notebookKernel) setenv(name, value string) {
	if k.current.err == nil {
		k.env = append(k.env, name+"="+value)
	}
}

func (k *notebookKernel) getenv(name string) string {
	for _, entry := range slices.Backward(k.env) {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value
		}
	}
	return ""
}

// cd is %cd.
func (k *notebookKernel) cd(dir string) {
	dir = k.path(dir)
	_, err := os.Stat(dir + "/.")
	k.current.err = cmp.Or(k.current.err, err)
	if k.current.err == nil {
		k.dir = dir
		k.setenv("GONB_DIR", dir)
	}
}

// writeFile is %%writefile. The mode is "truncate" or "append".
func (k *notebookKernel) writeFile(name, mode, text string) {
	if f := k.create(name, mode); f != nil {
		_, err := f.WriteString(text)
		k.current.err = errors.Join(err, f.Close())
	}
}

// capture is %capture.
func (k *notebookKernel) capture(name, mode string) { k.current.capture = k.create(name, mode) }

func (k *notebookKernel) create(name, mode string) (f *os.File) {
	flags := os.O_WRONLY | os.O_CREATE | os.O_TRUNC
	if mode == "append" {
		flags = os.O_WRONLY | os.O_CREATE | os.O_APPEND
	}
	if k.current.err == nil {
		f, k.current.err = os.OpenFile(k.path(os.Expand(name, k.getenv)), flags, 0o644)
	}
	return f
}

func (k *notebookKernel) path(name string) string {
	if name == "~" || strings.HasPrefix(name, "~/") {
		name = k.getenv("HOME") + name[1:]
	}
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(k.dir, name)
}
