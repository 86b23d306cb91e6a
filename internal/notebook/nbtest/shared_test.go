//go:build exhaustive

package nbtest

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// The flags of go test reach the cells in the test's package, and those that are built separately.
func TestFlagsReachEveryCell(t *testing.T) {
	dir := newModule(t)
	writeFile(t, dir+"/a/a.go", "package a\nvar Tag string\nfunc A() { print() }\nfunc B() { print() }\nfunc C() { print() }")
	writeFile(t, dir+"/a/tag.go", "//go:build extra\npackage a\nfunc init() { Tag = `extra` }")
	writeFile(t, dir+"/b/b.go", "package b\nimport \"fmt\"\nfunc init() { fmt.Println(`init`) }\nfunc D() { print() }")
	cells := []object{
		ran("import \"app/a\"\n%%\na.A()\nfmt.Print(a.Tag)", "extra"),
		ran("var ctx = context.Background()\n%goflags -tags own\n%%\na.B()\nfmt.Print(a.Tag)", "extra"),
		ran("%test\nfunc TestC(t *testing.T) { a.C() }", ""),
	}
	onlySeparate := ran("import \"app/b\"\n%%\nb.D()", "init")

	for file, cells := range map[string][]object{"app/a/a.go": cells, "app/b/b.go": append(cells, onlySeparate)} {
		writeNotebook(t, dir+"/n.ipynb", cells...)
		write(t, dir+"/n.ipynb")
		_, out := goTest(dir, "-tags=extra", "-coverpkg=./...", "-coverprofile=profile", "./n-test")
		assert.Regexp(t, `\nok .*coverage: 100.0%`, out)
		assert.Contains(t, readFile(t, dir+"/profile"), file)
		assert.NotContains(t, readFile(t, dir+"/profile"), "cell")
	}
}

func TestTimeoutPrintsGoroutines(t *testing.T) {
	enterNewModule(t)
	writeNotebook(t, "n.ipynb", tagged("raises-exception", unrun("%%\ntime.Sleep(time.Hour)")))
	write(t, "n.ipynb")
	_, out := goTest(".", "-timeout=9s", "./n-test")
	assert.Regexp(t, `(?s)cell 1 failed: it did not finish.*goroutine 1 .*n.ipynb#cell1:2`, out)
}

func TestCellsHaveThePackagePathOfTheKernel(t *testing.T) {
	dir := newModule(t)
	writeFile(t, dir+"/caller/a.go", callerPackage)
	writeFile(t, dir+"/trace/a.go", tracePackage)
	const encode = "var b bytes.Buffer\ngob.Register(Paid{})\ngob.NewEncoder(&b).Encode([]any{Paid{}})\n"
	const source = "slog.New(slog.NewJSONHandler(&b, &slog.HandlerOptions{AddSource: true})).Info(``)\n"
	const hasPath = "fmt.Print(strings.Contains(b.String(), `main.Paid`) || strings.Contains(b.String(), `main.main`))"
	writeNotebook(t, dir+"/n.ipynb",
		ran("type Paid struct{ Cents int }\n%%\n"+encode+hasPath, "true"),
		ran("%%\nvar b bytes.Buffer\n"+source+hasPath, "true"),
		ran("%%\nb := bytes.NewBuffer(debug.Stack())\n"+hasPath, "true"),
		ran("%%\nfmt.Print(len(reflect.TypeFor[Paid]().PkgPath()))", "4"),
		ran("%%\n_, err := json.Marshal(slices.Values([]Paid{}))\nfmt.Print(err)", "json: unsupported type: iter.Seq[main.Paid]"),
		ran("import \"app/trace\"\nfunc charge() { fmt.Print(trace.Here()) }\n%%\ncharge()", "charge"),
		ran("%%\ncharge()", "refund"),
	)
	write(t, dir+"/n.ipynb")

	verdicts, out := goTest(dir, "./n-test")
	assert.Equal(t, map[string]string{
		"TestCell1": "PASS", "TestCell2": "PASS", "TestCell3": "PASS", "TestCell4": "PASS",
		"TestCell5": "PASS", "TestCell6": "PASS", "TestCell7": "FAIL",
	}, verdicts, out)
}

func TestSavedDeadlockDoesNotHang(t *testing.T) {
	dir := newModule(t)
	deadlock := stderr("fatal error: all goroutines are asleep - deadlock!\n\nexit status 2\n")
	failure := object{"output_type": "error"}
	writeNotebook(t, dir+"/n.ipynb",
		tagged("raises-exception", ran("%%\nmake(chan int) <- 1", "", deadlock, failure)),
		ran("import \"net/http\"\n%%\nfmt.Print(http.StatusText(404))", "Not Found"),
	)
	write(t, dir+"/n.ipynb")

	verdicts, out := goTest(dir, "-timeout=2m", "./n-test")
	assert.Equal(t, map[string]string{"TestCell1": "PASS", "TestCell2": "PASS"}, verdicts, out)
}
