package nbtest

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/testcache"
)

func TestVerdicts(t *testing.T) {
	dir := newModule(t)
	writeFile(t, dir+"/app.go", "package app\n\nfunc TestMain() {}\n")
	display := object{"output_type": "display_data", "data": object{"application/json": object{"a": 1}}}
	interrupted := object{"output_type": "stream", "name": "stderr", "text": "^C\nsignal: interrupt\n"}
	writeNotebook(t, dir+"/n.ipynb",
		markdown("# Files"),
		ran("!echo one > note\n%env WORD=two", "Set: WORD=\"two\"\n"),
		ran("// test: ignore rich output\nfunc note() string { b, _ := os.ReadFile(\"note\"); return string(b) }\n"+
			"%%\nfmt.Print(note(), os.Getenv(\"WORD\"))", "one\ntwo", display),
		ran("%test\nfunc TestGood(t *testing.T) {}\nfunc TestBad(t *testing.T) { t.Error(note()) }\nfunc TestLater(t *testing.T) { t.Skip() }", ""),
		markdown("## Other [cases](https://example.org/cases)"),
		ran("%%\nfmt.Println(os.Getpid())", "0\n"),
		ran("// test: output varies\n%%\nfmt.Println(os.Getpid())", "0\n"),
		unrun("func main() { panic(\"broken\") }"),
		ran("%%\nfmt.Fprintln(os.Stderr, \"new\")", ""),
		ran("%%\n_ = 1", "", object{"output_type": "error"}),
		ran("func ask() (s string) { fmt.Scan(&s); return s }\n%%\nask()", ""),
		ran("%%\nfmt.Println(\"ask is remembered, and not used\\n\")", "ask is remembered, and not used\n"),
		ran("!go test ./...", "ok"),
		ran("!sleep 3600", "", interrupted),
		unrun("%%\nos.Exit(1) // test: skip"),
		unrun("!no-such-program"),
		ran("!*go mod tidy\n%%\nprint()", ""),
		ran("%test\nfunc TestExits(t *testing.T) { os.Exit(0) }", ""),
		ran("%capture rich.txt\n%%\nprint()", "", display),
		ran("!cat rich.txt", "{}"),
		ran("!echo $0\n!*echo $0", "/bin/bash\n/bin/bash\n"),
		ran("!printf '\\r1 of 2'; echo a >&2; printf '\\r2 of 2'", "2 of 2", stdout("1 of 2"), stderr("a\n")),
		markdown("# Scripts"),
		ran("%%bash\n# test: output varies\nexit 3", ""),
		tagged("output-varies", ran("%%sh\nkill -KILL $$", "")),
		tagged("output-varies", ran("%%sh\nfalse || true", "")),
		tagged("output-varies", ran("%%sh\nno-such-program", "")),
		tagged("output-varies", ran("!false", "")),
		tagged("output-varies", unrun("%%sh\nfalse")),
		tagged("output-varies", ran("%%sh\nfalse", "", stderr("unfinishedexit status 2\n"))),
		ran("!exit 3", "", stderr("exit status 3\n")),
		ran("!false\n%test\nfunc TestAfterShell(t *testing.T) {}", ""),
		tagged("raises-exception", ran("!false\n%%\npanic(1)", "", stderr("panic: 1\n"), object{"output_type": "error"})),
		markdown("# Dates"),
		ran("%%\nfmt.Println(`2020/01/02 10:00:00 a`)", "2020/01/01 10:00:00 a\n"),
		ran("%%\nlog.Print(`2020/01/01 10:00:00 a`)", "", stderr("2025/01/01 10:00:00 2020/01/01 10:00:00 a\n")),
	)
	assert.Contains(t, write(t, dir+"/n.ipynb").Notes, "cell 9 is skipped: it reads the keyboard")
	verdicts, out := goTest(dir, "./...")
	require.Equal(t, map[string]string{
		"TestCell1_Files": "PASS", "TestCell2_Files": "PASS", "TestGood": "PASS", "TestBad": "FAIL", "TestLater": "SKIP",
		"TestCell4_OtherCases": "FAIL", "TestCell5_OtherCases": "PASS", "TestCell6_OtherCases": "FAIL", "TestCell7_OtherCases": "FAIL",
		"TestCell8_OtherCases": "FAIL", "TestCell9_OtherCases": "SKIP", "TestCell10_OtherCases": "PASS", "TestCell11_OtherCases": "SKIP",
		"TestCell12_OtherCases": "SKIP", "TestCell13_OtherCases": "SKIP", "TestCell14_OtherCases": "FAIL", "TestCell15_OtherCases": "PASS",
		"TestExits": "FAIL", "TestCell17_OtherCases": "FAIL", "TestCell18_OtherCases": "SKIP", "TestCell19_OtherCases": "PASS",
		"TestCell20_OtherCases": "PASS",

		"TestCell21_Scripts": "FAIL", "TestCell22_Scripts": "FAIL", "TestCell23_Scripts": "PASS",
		"TestCell24_Scripts": "FAIL", "TestCell25_Scripts": "FAIL", "TestCell26_Scripts": "FAIL",
		"TestCell27_Scripts": "FAIL", "TestCell28_Scripts": "PASS", "TestAfterShell": "FAIL",
		"TestCell30_Scripts": "FAIL",

		"TestCell31_Dates": "FAIL", "TestCell32_Dates": "PASS",
	}, verdicts, out)
	for _, want := range []string{
		"n.ipynb#cell3:3: one", "n.ipynb, cell 4: line 1 of the output differs", "add to the cell: // test: ignore pattern",
		"n.ipynb, cell 6 failed: exit status 2", "cell 7: line 1 of the standard error differs", "cell 15 ran without: !*go mod tidy",
		"cell 21 failed: a shell command ended with exit status 3", "add || true",
		"cell 17 failed: its rich output (application/json)", "// test: ignore rich output",
		"cell 31: a date differs", "make rerun DIR=" + filepath.Join(dir, "n.ipynb") + "\n",
	} {
		assert.Contains(t, out, want)
	}

	// A test that runs alone sees what the cells above it did, and its result is never cached.
	for range 2 {
		assert.NoFileExists(t, dir+"/note")
		verdicts, out = goTest(dir, "-run", "TestCell2_", "./n-test")
		assert.Equal(t, map[string]string{"TestCell2_Files": "PASS"}, verdicts, out)
		assert.NotContains(t, out, "(cached)")
	}
}

const designs = `%test
func TestBroken(t *testing.T) { t.Fail() }
func TestFixed(t *testing.T) {}
func TestNaive(t *testing.T) { t.Run("a", func(*testing.T) {}); t.Run("b", (*testing.T).Fail) }`

const designsReport = `--- PASS: TestBroken (0.00s)
--- PASS: TestFixed (0.00s)
--- FAIL: TestNaive (0.00s)
    --- PASS: TestNaive/a (0.00s)
    --- FAIL: TestNaive/b (0.00s)
`

func TestAScriptChangesNoOriginal(t *testing.T) {
	enterNewModule(t)
	writeFile(t, "data/out", "original")
	writeFile(t, "data/large", "")
	require.NoError(t, os.Truncate("data/large", 257<<20))
	writeFile(t, "job.sh", "echo changed > data/out; find . -name out")
	writeNotebook(t, "n.ipynb", ran("!sh job.sh", "./data/out\n"))
	write(t, "n.ipynb")

	verdicts, out := goTest(".", "./n-test")
	assert.Equal(t, map[string]string{"TestCell1": "PASS"}, verdicts, out)
	assert.Equal(t, "original", readFile(t, "data/out"))
}

var labImport = "import \"" + ModulePath() + "/engine/lab\"\n"

// newModuleWithLab is like newModule, but the module can import package lab.
func newModuleWithLab(t *testing.T) string {
	dir := newModule(t)
	writeFile(t, dir+"/go.work", workspaceWithLab(t))
	return dir
}

// workspaceWithLab returns a go.work file that has this checkout.
func workspaceWithLab(t *testing.T) string {
	testcache.DependOnPackages("./engine/lab")
	checkout, err := filepath.Abs("../../..")
	require.NoError(t, err)
	return "go 1.27.0\n\nuse .\nuse " + strconv.Quote(checkout) + "\n"
}

func savedVerdict(verdict string) object {
	return object{"data": object{"text/html": ""}, "metadata": object{"logbook_verdict": verdict}}
}

// notesAbout returns the notes that contain text, for a notebook with these cells.
func notesAbout(t *testing.T, dir, text string, sources ...string) []string {
	var cells []object
	for _, source := range sources {
		cells = append(cells, ran(source, ""))
	}
	writeNotebook(t, dir+"/n.ipynb", cells...)

	var notes []string
	for _, note := range write(t, dir+"/n.ipynb").Notes {
		assert.NotContains(t, note, "fails", "the cells are valid")
		if strings.Contains(note, text) {
			notes = append(notes, note)
		}
	}
	return notes
}
