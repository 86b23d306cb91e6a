//go:build exhaustive

package nbtest

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOnlyTheGraderFailsAnExercise(t *testing.T) {
	const (
		fails   = "%%\nlab.Grade(func() error { return errors.New(`lost`) })"
		prints  = "%%\nlab.Exercise(func(lab.T) { fmt.Println(`FAILING: a disk`) })"
		exits   = "%%\nlab.Exercise(func(lab.T) { fmt.Println(`PASSED`); os.Exit(0) })"
		verdict = "FAILING: lost\n"
	)
	dir := newModuleWithLab(t)
	writeNotebook(t, dir+"/n.ipynb",
		ran(labImport+fails, verdict, savedVerdict("FAILING")),
		ran(fails, verdict),
		tagged("raises-exception", ran(fails, verdict)),
		ran(prints, "FAILING: a disk\nPASSED\n", savedVerdict("PASSED")),
		ran(exits, "PASSED\n"),
	)
	notes := write(t, dir+"/n.ipynb").Notes
	require.Len(t, notes, 1)
	assert.Contains(t, notes[0], "cell 1 fails its test: its exercise is FAILING")

	verdicts, out := goTest(dir, "./n-test")
	assert.Equal(t, map[string]string{
		"TestCell1": "FAIL", "TestCell2": "FAIL", "TestCell3": "PASS", "TestCell4": "PASS",
		"TestCell5": "FAIL",
	}, verdicts, out)
}

func TestRefusalAndWaysOut(t *testing.T) {
	enterNewModule(t)
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	writeFile(t, "data/out/a", "")
	writeFile(t, "data/large", "")
	require.NoError(t, os.Truncate("data/large", 11<<30))

	for name, rule := range map[string]string{
		"refused": "", "copied": "// test: copy data/out", "original": "// test: in place",
	} {
		touch := ran("!touch data/out/"+name, "")
		writeNotebook(t, name+".ipynb", touch, ran("!echo a", "a\n"), ran(rule, ""))
		notes := write(t, name+".ipynb").Notes
		require.Len(t, notes, 1)

		r, err := Check(name + ".ipynb")
		require.NoError(t, err)
		assert.Empty(t, r.Notes)

		want := "PASS"
		verdicts, out := goTest(".", "./"+name+"-test")
		if rule == "" {
			const refusal = `(?s)not start: .* with data,.*// test: copy PATH.*// test: in place`
			assert.Regexp(t, refusal, notes[0])
			assert.Regexp(t, refusal, out)
			want = "FAIL"
		}
		assert.Equal(t, map[string]string{"TestCell1": want, "TestCell2": want}, verdicts, out)
	}
	assert.NoFileExists(t, "data/out/refused")
	assert.NoFileExists(t, "data/out/copied")
	assert.FileExists(t, "data/out/original")

	assert.Empty(t, leftIn(t, temp))

	writeNotebook(t, "both.ipynb", unrun("%%sh\n# test: in place"), unrun("// test: copy data"))
	_, err := Write(t.Context(), "both.ipynb")
	assert.ErrorContains(t, err, `cell 1 has "test: in place", which copies nothing, but cell 2`)
}

func TestAdviceFitsTheCell(t *testing.T) {
	dir := newModule(t)
	writeFile(t, dir+"/out/log", "left\n")
	writeNotebook(t, dir+"/n.ipynb",
		tagged("output-varies", ran("%%sh\necho >> out/log\nmkdir out", "")),
		ran("%%sh\nmkdir out", ""),
		ran("!mkdir out", ""),
		tagged("output-varies", ran("%%sh\nmkdir -p out", "")),
		ran("%%\nfmt.Print(os.Mkdir(`out`, 0o777))", "<nil>"),
	)
	write(t, dir+"/n.ipynb")

	_, out := goTest(dir, "./n-test")
	cells := strings.Split(out, "=== RUN")[1:]
	require.Len(t, cells, 5, out)
	for _, script := range cells[:3] {
		assert.Regexp(t, `safe to repeat, as with mkdir -p.* delete what it created`, script)
		assert.NotContains(t, script, "lab.Fresh")
		assert.NotContains(t, script, "out/log", "a changed file may be the user's data")
	}
	assert.Regexp(t, `(?s)mkdir -p.*intended, add \|\| true`, cells[0])
	assert.Contains(t, cells[3], "--- PASS")
	assert.Regexp(t, `started with: out/log\s+Write to lab.Fresh`, cells[4])
}

func TestNoteAboutAnUnrunMain(t *testing.T) {
	dir := newModule(t)
	const (
		test = "%test\nfunc TestA(t *testing.T) {}\n"
		note = "cell 1 does not run its main function or %% part, because it has %test; split the cell"
	)

	for source, want := range map[string][]string{
		test + "%%\npanic(1)":                     {note},
		test + "func main() { panic(1) }":         {note},
		test + "%%\n":                             nil,
		"// test: skip\n" + test + "%%\npanic(1)": nil,
	} {
		assert.Equal(t, want, notesAbout(t, dir, "does not run", source), source)
	}
	assert.Empty(t, notesAbout(t, dir, "run", test, "%%\nprint()"), "the cell is split")
}

func TestFailureNamesItsLine(t *testing.T) {
	dir := newModule(t)
	const check = "if len(os.Args) == 0 { panic(0) }\n"
	writeNotebook(t, dir+"/n.ipynb",
		unrun("%%\n"+check+check+"panic(1)"),
		unrun("%test\nfunc TestA(t *testing.T) {\n"+check+"if true { t.Error(`here`) }\n}"),
		unrun("%%\nprint()\n\n\nprint(missing)"),
	)
	write(t, dir+"/n.ipynb")

	_, out := goTest(dir, "./n-test")
	assert.Regexp(t, `n\.ipynb#cell1:4\b`, out)
	assert.Contains(t, out, "n.ipynb#cell2:4: here")
	assert.Regexp(t, `n\.ipynb#cell3:5(:\d+)?: undefined: missing`, out)
}

func TestTolerance(t *testing.T) {
	enterNewModule(t)
	t.Setenv("COUNT", t.TempDir()+"/count") // it outlasts a run, and makes the next one differ
	writeNotebook(t, "n.ipynb",
		ran("%%\nold, _ := os.ReadFile(os.Getenv(`COUNT`))\n"+
			"os.WriteFile(os.Getenv(`COUNT`), append(old, 0), 0o600)\n"+
			"os.WriteFile(os.Getenv(`LOGBOOK_LAB`), fmt.Append(nil, 101+len(old)), 0o600)", ""),
		ran("%%\nsaved, _ := os.ReadFile(os.Getenv(`LOGBOOK_LAB`))\nfmt.Println(string(saved))", "100\n"),
		ran("%%\nfmt.Println(101)", "100\n"),
		ran("// test: tolerance 5%\n%%\nfmt.Println(104, 0)", "100 0\n"),
		ran("// test: tolerance 5% 1\n%%\nfmt.Println(100, 1)", "100 0\n"))
	write(t, "n.ipynb")

	verdicts, out := goTest(".", "./...")
	assert.Equal(t, map[string]string{
		"TestCell1": "PASS", "TestCell2": "FAIL", "TestCell3": "FAIL", "TestCell4": "PASS", "TestCell5": "FAIL",
	}, verdicts, out)
	assert.Regexp(t, `(?s)cell 2:.*// test: tolerance 5%.*--- FAIL: TestCell2`, out)
	assert.Equal(t, 1, strings.Count(out, "test: tolerance"), out)
}

func TestRules(t *testing.T) {
	dir := newModule(t)
	failure := object{"output_type": "error"}
	writeFile(t, dir+"/input", "above\n")
	cells := []object{
		ran("%%bash\n# fixture for go test\ncat ../input | tee -a log >> $LOGBOOK_LAB\ncat log $LOGBOOK_LAB", "above\nabove\n"),
		ran("!*go work use .\n%%\nfmt.Println(`a`)", "a\nb\n"),
		ran("!*go get a\n%%\nprintln(`a`)", "", stderr("go: added a v1.0.0\na\nb\n")),
		ran("!*go get a\n%%\nprintln(`a`)", "", stderr("go: added a v1.0.0\na\n")),
		ran("%%\nfmt.Print(`x\n//go:generate false`[2:])", "//go:generate false"),
		ran("%%\nlog.New(os.Stdout, ``, log.LstdFlags|log.Lshortfile).Print(1)", "2001/01/01 10:00:00 main.go:9: 1\n"),
		ran("// test: ignore order\n// test: ignore pattern \\d+\n%%\nfmt.Print(\"b\\na \", os.Getpid())", "a 0\nb"),
		ran("%%sh\necho b; echo a", "a\nb"),
		tagged("skip-execution", unrun("func init() { panic(1) }")),
		tagged("raises-exception", ran("%%\npanic(1)", "", stderr("panic: 1\n\ngoroutine 1\n"), failure)),
		tagged("raises-exception", ran("%%\npanic(2)", "", stderr("panic: 1\n"), failure)),
		tagged("raises-exception", ran("%%\nprint()", "", failure)),
		ran("%test\nfunc TestS(t *testing.T) {\nt.Log(t.TempDir())\nt.Run(`a`, func(*testing.T) {})\nt.Run(`b`, (*testing.T).Fail)\n}", "other"),
		tagged("raises-exception", ran(designs, designsReport, failure)),
		ran("!echo open $LOGBOOK_LAB/a: locked", "open /my course/.build/lab/a: locked"),
	}
	writeNotebook(t, dir+"/sub/n.ipynb", cells...)
	write(t, dir+"/sub/n.ipynb")
	assert.NotContains(t, readFile(t, dir+"/sub/n-test/"+testFile), "\n//go:generate")

	binary := t.TempDir() + "/n.test"
	verdicts, out := goTest(dir, "-count=2", "-cover", "-o", binary, "./...")
	assert.Equal(t, map[string]string{
		"TestCell1": "PASS", "TestCell2": "FAIL", "TestCell3": "FAIL", "TestCell4": "PASS", "TestCell5": "PASS",
		"TestCell6": "PASS", "TestCell7": "PASS", "TestCell8": "FAIL", "TestCell9": "SKIP", "TestCell10": "PASS",
		"TestCell11": "FAIL", "TestCell12": "FAIL", "TestS": "FAIL",
		"TestBroken": "FAIL", "TestFixed": "PASS", "TestNaive": "PASS", "TestCell15": "PASS",
	}, verdicts, out)
	assert.Contains(t, out, " # test: ignore order\n")
	assert.NoFileExists(t, dir+"/sub/log")

	run := func(pattern string, passes bool) string {
		cmd := exec.Command(binary, "-test.v", "-test.run", pattern)
		cmd.Dir = dir + "/sub/n-test"
		out, err := cmd.CombinedOutput()
		assert.Equal(t, passes, err == nil, "%s", out)
		return string(out)
	}
	assert.Contains(t, run("TestS/a", true), "--- PASS: TestS/a")
	for _, pattern := range []string{"TestFixed", "TestNaive/a", "TestNaive/b"} {
		run(pattern, true)
	}

	writeFile(t, dir+"/sub/log", "left\n")
	assert.Regexp(t, `started with: log\s+Make .* safe to repeat`, run("TestCell1$", false))
	assert.Equal(t, "left\n", readFile(t, dir+"/sub/log"))

	writeNotebook(t, dir+"/sub/n.ipynb", append(cells, markdown("Prose."))...)
	run("TestCell4", true)
	writeNotebook(t, dir+"/sub/n.ipynb", cells[1:]...)
	assert.Regexp(t, `has changed since.*logbook notebook test n.ipynb`, run("TestCell4", false))
	writeNotebook(t, dir+"/sub/n.ipynb", unrun("!true"))
	assert.Contains(t, run("TestCell4", false), "no saved outputs")
}
