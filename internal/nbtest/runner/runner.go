// Package runner runs the cells of a notebook as the kernel does. Package nbtest copies this file into each test that it
// generates, so it may import only the standard library, and must compile with Go 1.24. Its top-level names share a scope
// with the notebook's.
package runner

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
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

// A notebookCell is a code cell and the output that the notebook stores for it.
type notebookCell struct {
	number   int                   // counts the code cells from 1, as "Run all" does
	commands func(*notebookKernel) // the lines that start with % or !, which run before the Go code

	main  func()
	tests []string // the tests that a %test cell declares
	file  string   // the cell's whole program, if its code is not in this package

	goflags []string // for building file
	args    []string // for running file

	stdout, stderr string
	displays       []string // the text versions of rich output, which are printed outside a notebook
	anyOutput      string   // why the output is not compared
	skip           string   // why the Go code cannot run
	fails          string   // why the cell fails, whatever it does now
}

// A notebookKernel holds what GoNB keeps from cell to cell, other than declarations.
type notebookKernel struct {
	name    string // of the notebook
	cells   []*notebookCell
	testDir string
	scratch string
	group   int // the process group of the cells

	dir      string
	env      []string
	results  map[*notebookCell]*notebookResult
	reported map[string]bool // by the name of the test

	ctx     context.Context
	current *notebookResult
}

// A notebookResult is the outcome of running a cell.
type notebookResult struct {
	stdout, stderr bytes.Buffer
	err            error
	omitted        []string // the commands that did not run
	missing        string   // a command whose program is not installed
	capture        *os.File
}

const (
	// notebookCellEnv tells a child process which cell it is.
	notebookCellEnv = "LOGBOOK_TEST_CELL"
	// notebookActiveEnv lists the directories of the notebook tests that are running.
	notebookActiveEnv = "LOGBOOK_TEST_NOTEBOOKS"
)

// notebookSession is nil in the process of a cell.
var notebookSession *notebookKernel

// notebookCleanup runs after the tests. It gets the directory that is LOGBOOK_LAB in the cells.
var notebookCleanup = func(string) {}

// runNotebook is the body of TestMain. In the process of a cell, it runs that cell instead of the tests.
func runNotebook(m *testing.M, name string, cells ...*notebookCell) {
	for _, c := range cells {
		if os.Getenv(notebookCellEnv) != c.id() {
			continue
		}
		if c.main == nil {
			os.Exit(m.Run())
		}
		c.main()
		os.Exit(0)
	}
	testDir, err := os.Getwd()
	if err != nil {
		panic(err)
	}
	scratch, err := os.MkdirTemp("", "notebook-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(scratch)
	notebookSession = &notebookKernel{name: name, cells: cells, testDir: testDir, scratch: scratch}
	defer notebookSession.startGroup()()
	m.Run()
	notebookCleanup(filepath.Join(scratch, "lab"))
}

// id includes the executable, since a cell may start the test of another notebook.
func (c *notebookCell) id() string {
	executable, _ := os.Executable()
	return fmt.Sprint(c.number, " ", executable)
}

// delegate runs the calling test in the cell's own process. In that process, it returns false.
func (c *notebookCell) delegate(t *testing.T) bool {
	t.Helper()
	if notebookSession == nil {
		return false
	}
	c.check(t)
	return true
}

// check runs the cell, after those above it, and reports the result.
func (c *notebookCell) check(t *testing.T) {
	t.Helper()
	k := notebookSession
	where := fmt.Sprintf("%s, cell %d", k.name, c.number)
	if slices.Contains(filepath.SplitList(os.Getenv(notebookActiveEnv)), k.testDir) {
		t.Skipf("%s: a cell of this notebook started its test again", where)
	}
	r := k.runThrough(t, c)
	printed := r.stdout.String()
	if printed != "" && !strings.HasSuffix(printed, "\n") {
		printed += "\n"
	}
	printed += r.stderr.String()
	// A test that the cell declares has its own verdict, although the cell's tests run together.
	name := strings.TrimSuffix(t.Name(), fmt.Sprint("_Cell", c.number))
	isOwn := slices.Contains(c.tests, name)
	verdict := func(word, test string) bool { return strings.Contains(printed, "--- "+word+": "+test+" (") }
	anotherFailed := isOwn && slices.ContainsFunc(c.tests, func(other string) bool { return other != name && verdict("FAIL", other) })
	switch {
	case anotherFailed && verdict("PASS", name):
		return
	case isOwn && verdict("SKIP", name) && (anotherFailed || (r.err == nil && c.fails == "")):
		t.Skipf("%s:\n%s", where, NotebookText(printed, true))
	case r.err != nil:
		t.Fatalf("%s failed: %v\n%s", where, r.err, printed)
	case c.fails != "":
		t.Fatalf("%s failed: %s", where, c.fails)
	case c.skip != "":
		t.Skipf("%s did not run: %s", where, c.skip)
	case isOwn && !verdict("PASS", name):
		t.Skipf("%s exited before %s had finished\n%s", where, name, printed)
	case c.isTest() && strings.Contains(printed, "testing: warning: no tests to run"):
		t.Skipf("%s has no tests to run", where)
	case r.missing != "" && c.anyOutput != "":
		t.Skipf("%s: a program in %q is not installed\n%s", where, r.missing, printed)
	}
	if text := NotebookText(printed, c.isTest()); text != "" {
		t.Logf("%s printed:\n%s", where, text)
	}
	if c.anyOutput != "" {
		t.Logf("%s: the output is not compared: %s", where, c.anyOutput)
	}
	difference := c.difference(r)
	if difference != "" && len(r.omitted) > 0 && c.printsPartOfStdout(r) {
		t.Skipf("%s printed only a part of the stored output, and ran without: %s", where, strings.Join(r.omitted, "; "))
	}
	if difference != "" {
		t.Errorf("%s: %s\nIf the new output is right, run the notebook, save it, and run: logbook notebook test %q\n"+
			"If the output varies between runs, first add this line to the cell: // test: output varies", where, difference, k.name)
	}
	for _, command := range r.omitted {
		t.Run("command", func(t *testing.T) { t.Skipf("%s ran without: %s", where, command) })
	}
}

func (c *notebookCell) isTest() bool {
	return c.tests != nil || strings.HasSuffix(c.file, "_test.go")
}

// difference describes the first difference from the stored output, or returns "".
func (c *notebookCell) difference(r *notebookResult) string {
	if c.anyOutput != "" {
		return ""
	}
	stdout, missing := c.withoutDisplays(r.stdout.String())
	if missing != "" {
		return "the cell no longer displays:\n" + missing
	}
	difference := notebookDiff("the output", c.stdout, NotebookText(stdout, c.isTest()))
	if difference != "" || len(r.omitted) > 0 {
		return difference
	}
	return notebookDiff("the standard error", c.stderr, NotebookLog(r.stderr.String()))
}

// withoutDisplays removes the displays from stdout, and returns the first that is missing. Their place among the other
// lines is not known, because the kernel receives them through another pipe.
func (c *notebookCell) withoutDisplays(stdout string) (rest, missing string) {
	for _, text := range c.displays {
		at := strings.Index("\n"+stdout, "\n"+text+"\n")
		if at < 0 {
			at = strings.Index(stdout, text+"\n")
		}
		if at < 0 {
			return "", text
		}
		rest += stdout[:at]
		stdout = stdout[at+len(text)+1:]
	}
	return rest + stdout, ""
}

// printsPartOfStdout reports whether each line that the cell printed is in the stored output, in order.
func (c *notebookCell) printsPartOfStdout(r *notebookResult) bool {
	stdout, missing := c.withoutDisplays(r.stdout.String())
	stored := strings.Split(c.stdout, "\n")
	for line := range strings.Lines(NotebookText(stdout, c.isTest())) {
		i := slices.Index(stored, strings.TrimSuffix(line, "\n"))
		if i < 0 {
			return false
		}
		stored = stored[i+1:]
	}
	return missing == ""
}

func notebookDiff(stream, want, got string) string {
	line := func(lines []string, i int) string {
		if i >= len(lines) {
			return "nothing"
		}
		return fmt.Sprintf("%q", strings.TrimSuffix(lines[i], "\n"))
	}
	w, g := slices.Collect(strings.Lines(want)), slices.Collect(strings.Lines(got))
	for i := range max(len(w), len(g)) {
		if line(w, i) != line(g, i) {
			return fmt.Sprintf("line %d of %s differs from the notebook\n got: %s\nwant: %s", i+1, stream, line(g, i), line(w, i))
		}
	}
	return ""
}

var (
	notebookTestReport = regexp.MustCompile(`(?m)(=== (RUN|PAUSE|CONT|NAME) .*|^ *--- (PASS|SKIP|BENCH): .*|--- PASS: .*|^PASS|` +
		`^(goos|goarch|pkg|cpu|coverage): .*|^Benchmark\S*(\s+\d+\s.*)?|^\s+\d+\s+[\d.]+ ns/op.*)\n`)
	notebookTestLog = regexp.MustCompile(`(?m)^ +(\S+\.go|\S.*#cell\d+):\d+: `)
	notebookLogTime = regexp.MustCompile(`\d{4}/\d\d/\d\d \d\d:\d\d:\d\d(\.\d+)?`)
)

// NotebookText returns output as Jupyter shows it, without trailing newlines. From the output of tests, it removes what
// package testing adds.
func NotebookText(output string, isTest bool) string {
	if isTest {
		output = notebookTestReport.ReplaceAllString(output, "")
		output = notebookTestLog.ReplaceAllString(output, "")
	}
	var text strings.Builder
	var line []rune
	column := 0
	for _, r := range output + "\n" {
		switch {
		case r == '\n':
			text.WriteString(string(line) + "\n")
			line, column = nil, 0
		case r == '\r':
			column = 0
		case r == '\b':
			column = max(column-1, 0)
		case column < len(line):
			line[column] = r
			column++
		default:
			line = append(line, r)
			column++
		}
	}
	return strings.TrimRight(text.String(), "\n")
}

// NotebookLog is NotebookText for standard error. It also masks the timestamps of package log, and removes the warning
// of a program that was built with -cover, which depends on the flags of go test.
func NotebookLog(output string) string {
	output = strings.ReplaceAll(output, "warning: GOCOVERDIR not set, no coverage data emitted\n", "")
	return notebookLogTime.ReplaceAllString(NotebookText(output, false), "YYYY/MM/DD hh:mm:ss")
}

// runThrough runs each cell up to last that has not run yet, and returns the result of last.
func (k *notebookKernel) runThrough(t *testing.T, last *notebookCell) *notebookResult {
	t.Helper()
	if k.results == nil || k.reported[t.Name()] { // go test -count repeats the tests
		if err := k.restart(); err != nil {
			t.Fatal(err)
		}
	}
	k.reported[t.Name()] = true
	k.ctx = t.Context()
	if deadline, ok := t.Deadline(); ok { // stop a cell that hangs while there is time to name it
		var cancel context.CancelFunc
		k.ctx, cancel = context.WithTimeout(k.ctx, time.Until(deadline)*9/10)
		defer cancel()
	}
	for _, c := range k.cells {
		if c.number > last.number || k.results[c] != nil {
			continue
		}
		k.results[c] = k.run(c)
		if err := k.results[c].err; err != nil && c != last {
			t.Logf("%s, cell %d, which runs first, failed: %v", k.name, c.number, err)
		}
	}
	return k.results[last]
}

func (k *notebookKernel) restart() error {
	k.results, k.reported = map[*notebookCell]*notebookResult{}, map[string]bool{}
	k.dir = filepath.Dir(k.testDir)
	k.env = append(os.Environ(), "GONB_PIPE=", "GONB_DIR="+k.dir, "GONB_TMP_DIR="+filepath.Join(k.scratch, "gonb"),
		"LOGBOOK_LAB="+filepath.Join(k.scratch, "lab"),
		"PATH="+os.Getenv("PATH")+string(filepath.ListSeparator)+filepath.Join(k.scratch, "bin"),
		notebookActiveEnv+"="+k.testDir+string(filepath.ListSeparator)+os.Getenv(notebookActiveEnv))
	// The go command does not see what a child process reads, so it must not reuse a result. It does not if the test has
	// visited a directory that is gone, as that of the test binary will be.
	executable, err := os.Executable()
	return errors.Join(err, os.Chdir(filepath.Dir(executable)), os.Chdir(k.testDir), os.MkdirAll(k.getenv("GONB_TMP_DIR"), 0o755))
}

func (k *notebookKernel) run(c *notebookCell) *notebookResult {
	r := &notebookResult{}
	k.current = r
	if c.commands != nil {
		c.commands(k)
	}
	if r.capture != nil {
		defer r.capture.Close()
	}
	if r.err != nil || (c.main == nil && c.tests == nil && c.file == "") {
		return r
	}
	var cmd *exec.Cmd
	if cmd, r.err = k.program(c); r.err != nil {
		return r
	}
	if r.capture != nil {
		cmd.Stdout, cmd.Stderr = io.MultiWriter(cmd.Stdout, r.capture), io.MultiWriter(cmd.Stderr, r.capture)
	}
	r.err = k.wait(cmd)
	return r
}

// program returns the command that runs a cell's Go code.
func (k *notebookKernel) program(c *notebookCell) (*exec.Cmd, error) {
	if c.file != "" {
		binary := filepath.Join(k.scratch, "cell.exe")
		args := []string{"build", "-o", binary}
		if c.isTest() {
			args = []string{"test", "-c", "-vet=off", "-o", binary}
		}
		if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
			args = append(args, "-race")
		}
		return k.command(binary, c.args...), k.build(slices.Concat(args, c.goflags, []string{c.file})...)
	}
	executable, err := os.Executable()
	cmd := k.command(executable)
	cmd.Env = append(cmd.Env, notebookCellEnv+"="+c.id())
	if c.isTest() {
		cmd.Args = append(cmd.Args, "-test.v", "-test.run=^("+strings.Join(c.tests, "|")+")$", "-test.gocoverdir="+flag.Lookup("test.gocoverdir").Value.String())
	}
	return cmd, err
}

func (k *notebookKernel) build(args ...string) error {
	cmd := exec.CommandContext(k.ctx, "go", args...)
	cmd.Dir = k.testDir
	cmd.Env = append(slices.Clone(k.env), "PWD="+k.testDir)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("go %s: %w\n%s", args[0], err, out)
	}
	return nil
}

func (k *notebookKernel) command(name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(k.ctx, name, args...)
	cmd.Dir = k.dir
	cmd.Env = append(slices.Clone(k.env), "PWD="+k.dir)
	cmd.Stdout, cmd.Stderr = &k.current.stdout, &k.current.stderr
	cmd.WaitDelay = 10 * time.Second // a background process may keep the pipes open
	if k.group != 0 {
		cmd.SysProcAttr = notebookGroup(k.group)
	}
	return cmd
}

func (k *notebookKernel) wait(cmd *exec.Cmd) error {
	err := cmd.Run()
	switch {
	case err == nil || errors.Is(err, exec.ErrWaitDelay):
		return nil
	case k.ctx.Err() != nil:
		return errors.New("it did not finish within the timeout of go test")
	}
	return err
}

// startGroup starts a process group for the cells, which is killed when stop is called or this process dies. So what a
// cell leaves running ends with the test, as it ends with the kernel.
func (k *notebookKernel) startGroup() (stop func()) {
	leader := exec.Command("sh", "-c", "read line; kill -s KILL 0")
	leader.SysProcAttr = notebookGroup(0)
	pipe, err := leader.StdinPipe()
	if leader.SysProcAttr == nil || err != nil || leader.Start() != nil {
		return func() {}
	}
	k.group = leader.Process.Pid
	return func() {
		pipe.Close()
		_ = leader.Wait() // it kills itself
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
func (k *notebookKernel) shell(line string) { k.runCommand(line, k.bash(line)) }

func (k *notebookKernel) bash(line string) *exec.Cmd {
	cmd := k.command("bash", "-c", line)
	cmd.Args[0] = "/bin/bash" // as in the kernel, since bash puts this name in its error messages
	return cmd
}

// shellInTemp is a line that starts with !*.
func (k *notebookKernel) shellInTemp(line string) {
	cmd := k.bash(line)
	cmd.Dir = k.getenv("GONB_TMP_DIR")
	k.runCommand(line, cmd)
}

// script is %%script, %%bash or %%sh.
func (k *notebookKernel) script(input, name string, args ...string) {
	cmd := k.command(name, args...)
	cmd.Stdin = strings.NewReader(input)
	k.runCommand(name, cmd)
}

// runCommand runs a shell command. As in the kernel, its exit status is printed and does not fail the cell.
func (k *notebookKernel) runCommand(text string, cmd *exec.Cmd) {
	r := k.current
	if r.err != nil {
		return
	}
	r.err = k.wait(cmd)
	var exit *exec.ExitError
	if errors.As(r.err, &exit) {
		fmt.Fprintln(&r.stderr, exit)
		r.err = nil
		if exit.ExitCode() == 127 {
			r.missing = text
		}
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

// writeFile is %%writefile. The mode is os.O_TRUNC or os.O_APPEND.
func (k *notebookKernel) writeFile(name string, mode int, text string) {
	if f := k.create(name, mode); f != nil {
		_, err := f.WriteString(text)
		k.current.err = errors.Join(err, f.Close())
	}
}

// capture is %capture.
func (k *notebookKernel) capture(name string, mode int) { k.current.capture = k.create(name, mode) }

func (k *notebookKernel) create(name string, mode int) (f *os.File) {
	if k.current.err == nil {
		f, k.current.err = os.OpenFile(k.path(os.Expand(name, k.getenv)), os.O_WRONLY|os.O_CREATE|mode, 0o644)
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
