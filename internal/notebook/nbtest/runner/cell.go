package runner

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"logbook/internal/notebook/nbtest/expect"
)

// A cell is a code cell and the output that the notebook stores for it.
type cell struct {
	number   int           // counts the code cells from 1, as "Run all" does
	commands func(*kernel) // the lines that start with % or !, which run before the Go code
	isScript bool          // its comments start with #

	main    func()
	tests   []string // the tests that a %test cell declares
	aliases []string // their names in this package, if any differs, or the one test for the cell
	file    string   // the cell's whole program, if its code is not in this package

	goflags []string // for building file
	args    []string // for running file

	stdout, stderr string
	displays       []string // the text versions of rich output, which are printed outside a notebook
	ignore         []string // regular expressions for the parts of lines that are not compared
	tolerance      []string
	anyOrder       bool
	ignoresRich    bool
	anyOutput      string // why the output is not compared

	pieces  []expect.Pieces
	usesDir bool // it calls lab.Dir, so its saved output may depend on an earlier run

	mayFail     bool   // it has the tag raises-exception, and was not saved without an error
	mustFail    bool   // it has that tag, and was saved with an error
	mayNotBuild bool   // that error is the compiler's
	skip        string // why the Go code cannot run
	fails       string // why the cell fails, whatever it does now

	mayFailExercise bool // it has the tag raises-exception
	mayReadKeyboard bool // it is a %test cell that is skipped if it does

	passed, failed []string // the saved verdicts of a %test cell that must fail
}

// A result is the outcome of running a cell.
type result struct {
	stdout, stderr buffer
	err            error
	omitted        []string // the commands that did not run
	exit           error    // the status of the last shell command or script that failed
	capture        *os.File
	grades         []Grade
}

func (r *result) printed() string {
	text := r.stdout.String()
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	return text + r.stderr.String()
}

// id includes the executable, since a cell may start the test of another notebook.
func (c *cell) id() string {
	executable, _ := os.Executable()
	return fmt.Sprint(c.number, " ", executable)
}

// delegate runs the calling test in the cell's own process. In that process, it returns false.
func (c *cell) delegate(t *testing.T) bool {
	t.Helper()
	if session == nil {
		return false
	}
	c.check(t)
	return true
}

func (c *cell) isTest() bool {
	return c.tests != nil || strings.HasSuffix(c.file, "_test.go")
}

// check runs the cell, after those above it, and reports the result.
func (c *cell) check(t *testing.T) {
	t.Helper()
	k := session
	where := fmt.Sprintf("%s, cell %d", k.name, c.number)
	if k.isStartedByItself() {
		t.Skipf("%s: a cell of this notebook started its test again", where)
	}

	r := k.runThrough(t, c)
	if errors.Is(r.err, errKeyboard) && c.fails == "" {
		t.Skipf("%s was stopped: %v", where, r.err)
	}

	printed := c.withAliases(r.printed())
	err := r.err
	if c.expects(err) {
		err = c.checkVerdicts(c.testName(t), printed)
	} else if c.isTest() && c.fails == "" {
		err = c.reportTest(t, where, printed, err)
	}

	switch {
	case errors.Is(r.err, errCommit):
		t.Fatalf("%s failed: %v", where, r.err)
	case err != nil:
		t.Fatalf("%s failed: %v\n%s%s", where, err, printed, c.advice(k, r))
	case c.fails != "":
		t.Fatalf("%s failed: %s", where, c.fails)
	case r.exit != nil && (c.anyOutput != "" || c.skip != "" || c.mustFail): // nothing compares it
		t.Fatalf("%s failed: a shell command ended with %v\n%s%s"+
			"If that is intended, add || true to the command, which hides its real failures too.\n"+
			"After an edit, save the notebook, and run: %s",
			where, r.exit, printed, c.advice(k, r), k.command)
	case c.skip != "":
		t.Skipf("%s did not run: %s", where, c.skip)
	case c.mustFail && r.err == nil && c.runsFailure():
		t.Fatalf("%s has the tag raises-exception, but no longer fails\n%s", where, printed)
	case !k.solved && !c.mayFailExercise && slices.ContainsFunc(r.grades, Grade.isFailing):
		t.Fatalf("%s failed: %s\n%s", where, FailingExercise, printed)
	}

	if c.isTest() {
		printed = testStatus.ReplaceAllString(printed, "")
	}
	if text := expect.Text(printed); text != "" {
		t.Logf("%s printed:\n%s", where, text)
	}
	if c.anyOutput == "" {
		if problem := c.compare(t, k, r); problem != "" {
			t.Errorf("%s: %s", where, problem)
		}
	} else if !k.solved {
		t.Logf("%s: the output is not compared: %s", where, c.anyOutput)
	}
	for _, command := range r.omitted {
		t.Run("command", func(t *testing.T) { t.Skipf("%s ran without: %s", where, command) })
	}
}

// advice says how to keep the files of an earlier run from failing the cell, or returns "".
func (c *cell) advice(k *kernel, r *result) string {
	switch {
	case c.main != nil || c.tests != nil || c.file != "":
		return k.files.Advice(k.paths.Named,
			"Write to lab.Fresh(\"name\"), which is a new directory each time.\n")
	case r.exit == nil:
		return k.files.Advice(k.paths.Named, "Make the cells that write them safe to repeat.\n")
	}

	// This lists no changed files, which could be mistaken for the ones to delete.
	return "A test starts with what the kernel left. If a command works only once, make it safe " +
		"to repeat, as with mkdir -p. Or delete what it created before each test, " +
		"if the notebook can create all of that again.\n" + k.files.LinkAdvice()
}

// expects reports whether the tag raises-exception accounts for err.
func (c *cell) expects(err error) bool {
	switch {
	case err == nil || errors.Is(err, errTimeout) || errors.Is(err, errCommit):
		return false
	case errors.Is(err, errBuild):
		return c.mayNotBuild
	}
	return c.mayFail
}

// compare returns how the output differs from the notebook's and what to do, or "".
func (c *cell) compare(t *testing.T, k *kernel, r *result) string {
	t.Helper()
	want := expect.Output{Stdout: c.stdout, Stderr: c.stderr, Displays: c.displays, Pieces: c.pieces}
	comparison := expect.Comparison{
		Want: want, Ignore: c.ignore, AnyOrder: c.anyOrder, Tolerance: c.tolerance, MustFail: c.mustFail,
	}
	printed := k.output(r)

	got, problem := comparison.Compare(printed, filepath.Join(k.scratch, "lab"))
	if saved, ok := k.saved[c.number]; ok && problem == "" {
		problem = comparison.ChangedDate(saved, printed, k.started)
	}
	if problem == "" {
		return ""
	}

	problem += "\n"
	if r.omitted != nil {
		problem += "If a command that did not run printed the missing text, give it a cell of its own: " +
			strings.Join(r.omitted, "; ") + "\n"
	}

	prefix := "// test: "
	if c.isScript {
		prefix = "# test: "
	}
	tolerance := comparison.SuggestTolerance(got, func() (again expect.Output, ok bool) {
		if k.paths.InPlace {
			return again, false
		}

		// The cells above run again too, since they may have computed what this one shows.
		k.second = cmp.Or(k.second, &kernel{notebook: k.notebook, testDir: k.testDir})
		r := k.second.runThrough(t, c)
		again, _ = comparison.Compare(k.second.output(r), filepath.Join(k.second.scratch, "lab"))
		return again, r.err == nil
	})
	if tolerance != nil {
		problem += "A second run printed other numbers again. To keep checking them roughly, add to the cell:\n" +
			prefix + "tolerance " + strings.Join(tolerance, " ") + "\n"
	}

	if rules, unchecked := want.Suggest(got, c.anyOrder); rules != nil {
		return problem + "If this varies between runs, add to the cell:\n" +
			prefix + strings.Join(rules, "\n"+prefix) + "\n" + expect.UncheckedNote(unchecked) +
			"Then save the notebook, and run: " + k.command
	}
	if tolerance != nil {
		return problem + "Then save the notebook, and run: " + k.command
	}

	if got.HasRedrawn(problem) {
		problem += "The cell redraws this line, and a notebook saves only some forms of that reliably. " +
			"Print each state at once, after \\r, pad it to one width, and use no \\b.\n"
	}
	if c.usesDir {
		problem += "A test starts with empty scratch directories, but lab.Dir keeps the files " +
			"of the notebook's earlier runs. To start the notebook empty too, " +
			"call lab.Fresh with the same name in a cell above its first use.\n"
	}
	notebook := filepath.Join(filepath.Dir(k.testDir), k.name)
	return fmt.Sprintf("%sIf the new output is right, run the notebook again. In Logbook's checkout, "+
		"this does so and regenerates the test: make rerun DIR=%s\n"+
		"Or run and save it in Jupyter, and then run: %s\n"+
		"If a part of it varies between runs, first add to the cell: %signore pattern REGEXP",
		problem+c.advice(k, r), shellQuote(notebook), k.command, prefix)
}

var plainWord = regexp.MustCompile(`^[\w./-]+$`)

// shellQuote returns a word as a shell needs it. A generated test cannot import package shell.
func shellQuote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

var (
	benchFlag  = regexp.MustCompile(`^--?test\.bench($|=.)`)
	testStatus = regexp.MustCompile(`(?m)^ *(=== [A-Z]+ .*|--- [A-Z]+: .*|PASS|FAIL|coverage: .*)\n`)
)

// testName returns the name that t has in the cell's process.
func (c *cell) testName(t *testing.T) string {
	return strings.TrimSuffix(t.Name(), fmt.Sprint("_Cell", c.number))
}

// reportTest gives t the subtests and the verdict that it had in the cell's process, where the
// cell's tests run together. It returns err, the error of that process, if it concerns t.
func (c *cell) reportTest(t *testing.T, where, printed string, err error) error {
	t.Helper()
	name := c.testName(t)
	verdict := ""
	anotherFailed := false
	for _, match := range expect.VerdictLine.FindAllStringSubmatch(printed, -1) {
		word, test := match[1], match[2]
		subtest, isSubtest := strings.CutPrefix(test, name+"/")
		switch {
		case test == name:
			verdict = word
		case isSubtest:
			t.Run(subtest, func(t *testing.T) {
				switch word {
				case "FAIL":
					t.Fail()
				case "SKIP":
					t.SkipNow()
				}
			})
		case word == "FAIL" && slices.Contains(c.tests, test):
			anotherFailed = true
		}
	}

	switch {
	case verdict == "FAIL":
		return cmp.Or(err, errors.New(name+" failed"))
	case err != nil && (verdict == "" || !anotherFailed):
		return err
	case verdict == "SKIP":
		t.Skipf("%s:\n%s", where, testStatus.ReplaceAllString(printed, ""))
	case c.ranNothing(printed) && !c.isFiltered():
		return errors.New("it has %test, but runs no test; check the spelling of the tests' names")
	case c.ranNothing(printed):
		t.Skipf("%s has no tests that the flags of go test select", where)
	case verdict == "" && c.tests != nil:
		return fmt.Errorf("it exited before %s had finished", name)
	}
	return nil
}

// ranNothing reports whether the output of a %test cell shows that no test or benchmark matched.
// Package testing does not warn of that if there is a pattern for benchmarks.
func (c *cell) ranNothing(printed string) bool {
	if slices.ContainsFunc(c.args, benchFlag.MatchString) {
		return !strings.Contains(printed, "Benchmark") && !expect.VerdictLine.MatchString(printed)
	}
	return strings.Contains(printed, "testing: warning: no tests to run")
}

// isFiltered reports whether -run or -skip of go test reach the cell's process.
func (c *cell) isFiltered() bool {
	return slices.ContainsFunc(c.testFlags(), func(arg string) bool { return arg != "-test.short" })
}

// withAliases corrects the go test commands in a cell's output, such as a sweep's replay line.
func (c *cell) withAliases(printed string) string {
	const command = "go test -run '^"
	for i, alias := range c.aliases {
		if c.tests == nil {
			return strings.ReplaceAll(printed, command, command+alias+"$/^")
		}
		printed = strings.ReplaceAll(printed, command+c.tests[i]+"$", command+alias+"$")
	}
	return printed
}

// testFlags returns the flags of go test for the process of a %test cell. A cell that -run does
// not select runs whole, for the sake of the cells below it.
func (c *cell) testFlags() (flags []string) {
	for _, name := range []string{"test.run", "test.skip"} {
		if pattern := c.translate(flag.Lookup(name).Value.String()); pattern != "" {
			flags = append(flags, "-"+name+"="+pattern)
		}
	}
	if testing.Short() {
		flags = append(flags, "-test.short")
	}
	return flags
}

// translate turns a pattern of -run or -skip into one that matches the same of the cell's tests
// in its own process. It returns "" if there are none.
func (c *cell) translate(pattern string) string {
	if pattern == "" {
		return ""
	}
	names := c.aliases
	if names == nil {
		names = c.tests
	}

	var alternatives []string
	for _, alternative := range splitPattern(pattern, '|') {
		levels := splitPattern(alternative, '/')
		for i, name := range names {
			if matches, _ := regexp.MatchString(levels[0], name); !matches {
				continue
			}
			inner := levels[1:]
			if c.tests != nil {
				inner = append([]string{"^" + c.tests[i] + "$"}, inner...)
			}
			alternatives = append(alternatives, strings.Join(inner, "/"))
		}
	}
	return strings.Join(alternatives, "|")
}

// splitPattern splits a pattern outside brackets and parentheses, as package testing does.
func splitPattern(pattern string, separator byte) (parts []string) {
	var start, brackets, parentheses int
	for i := 0; i < len(pattern); i++ {
		switch b := pattern[i]; {
		case b == '\\':
			i++
		case b == '[':
			brackets++
		case b == ']':
			brackets = max(brackets-1, 0)
		case brackets > 0:
		case b == '(':
			parentheses++
		case b == ')':
			parentheses--
		case b == separator && parentheses == 0:
			parts = append(parts, pattern[start:i])
			start = i + 1
		}
	}
	return append(parts, pattern[start:])
}
