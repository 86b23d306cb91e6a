//go:build exhaustive

package nbtest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

const inputFunctions = `var input io.Reader = os.Stdin
var ask = func() (n int) { fmt.Scanln(&n); return n }

func fromVariable() (n int) { fmt.Fscan(input, &n); return n }

func replaceStdin(text string) {
	r, w, _ := os.Pipe()
	w.WriteString(text)
	w.Close()
	os.Stdin = r
}

func want(t *testing.T, want, got int) {
	if got != want {
		t.Fatal(got)
	}
}`

func TestCellsThatMayReadTheKeyboard(t *testing.T) {
	dir := newModule(t)
	const stub = "input = strings.NewReader(`7`); "
	test := func(name, body string) string {
		return "%test\nfunc " + name + "(t *testing.T) { " + body + " }"
	}

	writeNotebook(t, dir+"/n.ipynb",
		ran(inputFunctions, ""),
		ran(test("TestVariable", stub+"want(t, 7, fromVariable())"), ""),
		ran(test("TestVariableBroken", stub+"want(t, 8, fromVariable())"), ""),
		ran(test("TestPipe", "replaceStdin(`7`); want(t, 7, ask())"), ""),
		ran(test("TestPipeBroken", "replaceStdin(`7`); want(t, 8, ask())"), ""),
		unrun(test("TestFunctionBroken", "ask = func() int { return 7 }; want(t, 8, ask())")),

		ran(test("TestAsks", "want(t, 7, ask())"), ""),
		unrun(test("TestAsksUntilAnswered", "for ask() == 0 {}")),
		unrun(test("TestAsksInTheBackground", "go ask(); time.Sleep(time.Hour)")),
		unrun(test("TestChildAsks", "c := exec.Command(`cat`); c.Stdin = os.Stdin; c.Run(); t.Fail()")),

		// An initializer gives each later cell a program of its own.
		ran("var lines = bufio.NewScanner(os.Stdin)", ""),
		ran(test("TestScannerBroken", "lines = bufio.NewScanner(strings.NewReader(``)); "+
			"if !lines.Scan() { t.Fail() }"), ""),
		ran(test("TestScannerAsks", "if !lines.Scan() { t.Fail() }"), ""),
	)
	notes := strings.Join(write(t, dir+"/n.ipynb").Notes, "\n")
	assert.Contains(t, notes, "cell 7 has code that can read the keyboard")

	verdicts, out := goTest(dir, "./...")
	assert.Equal(t, map[string]string{
		"TestVariable": "PASS", "TestPipe": "PASS",

		"TestVariableBroken": "FAIL", "TestPipeBroken": "FAIL",
		"TestFunctionBroken": "FAIL", "TestScannerBroken": "FAIL",

		"TestAsks": "SKIP", "TestAsksUntilAnswered": "SKIP", "TestAsksInTheBackground": "SKIP",
		"TestChildAsks": "SKIP", "TestCell11": "SKIP", "TestScannerAsks": "SKIP",
	}, verdicts, out)
	assert.Contains(t, out, "cell 7 was stopped: it reads the keyboard")
}

// An imported package gets empty input, so reading it neither skips a cell nor hides a failure.
func TestImportedPackageReadsEmptyInput(t *testing.T) {
	dir := newModule(t)
	writeFile(t, dir+"/prompt/prompt.go", `package prompt
import ("fmt"; "io"; "os")
func Ask(io.Reader) (n int) { fmt.Scan(&n); return n }
func Size() int64 { info, _ := os.Stdin.Stat(); return info.Size() }`)
	writeNotebook(t, dir+"/n.ipynb",
		ran(`import "app/prompt"`, ""),
		unrun("%test\nfunc TestUnrelated(t *testing.T) { t.Fail() }\n"+
			"func TestAsk(t *testing.T) { if prompt.Ask(strings.NewReader(`7`)) != 7 { t.Fail() } }"),
		ran("%%\nfmt.Println(prompt.Size())", "0\n"),
		ran("%%\nos.WriteFile(`n.txt`, fmt.Append(nil, prompt.Ask(nil)), 0o600)", ""),
		ran("%%\ndata, _ := os.ReadFile(`n.txt`)\nfmt.Println(string(data))", "0\n"),
	)
	write(t, dir+"/n.ipynb")

	verdicts, out := goTest(dir, "./...")
	assert.Equal(t, map[string]string{
		"TestUnrelated": "FAIL", "TestAsk": "FAIL",
		"TestCell3": "PASS", "TestCell4": "PASS", "TestCell5": "PASS",
	}, verdicts, out)
}
