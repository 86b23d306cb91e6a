//go:build exhaustive

package nbtest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestACellWhoseTestNeverRunsFails(t *testing.T) {
	dir := newModule(t)
	const (
		a       = "func TestA(t *testing.T) { t.Fail() }\n"
		b       = "func TestB(t *testing.T) {}\n"
		caller  = "func TestB(t *testing.T) { t.Run(`a`, TestA) }"
		missing = "import \"example.org/assert\"\nfunc TestA(t *testing.T) { assert.Fail(t) }"
		setup   = "func setup(t *testing.T) {}\n"
		example = "func Example() {\n// Output: wrong\n}\n"

		unrun    = "cell 1 fails its test: it declares TestA, which no cell runs"
		misnamed = "never runs, since nothing calls it"
	)

	for name, c := range map[string]struct {
		cells []string
		want  string
	}{
		"forgotten":             {[]string{a}, unrun},
		"doubled":               {[]string{"%%test\n" + a}, unrun},
		"misspelled command":    {[]string{"%tests\n" + a}, unrun},
		"beside main":           {[]string{a + "%%\nprint()"}, unrun},
		"unnamed parameter":     {[]string{"func TestA(*testing.T) { panic(1) }"}, unrun},
		"another test runs":     {[]string{a, "%test\n" + b}, unrun},
		"removed":               {[]string{a, "%rm TestA", "%test"}, unrun},
		"before go mod tidy":    {[]string{missing}, unrun},
		"replaced":              {[]string{a, "%test\n" + a}, ""},
		"marked at the end":     {[]string{a + "%test"}, ""},
		"marked, before tidy":   {[]string{"%test\n" + missing}, ""},
		"run by a later cell":   {[]string{a, "%test"}, ""},
		"selected by a flag":    {[]string{a, "%test -test.run=TestA\n" + b}, ""},
		"called by a test":      {[]string{a, "%test\n" + caller}, ""},
		"skipped":               {[]string{"// test: skip\n" + a}, ""},
		"not a test's function": {[]string{"func TestData() int { return 1 }"}, ""},

		"example alone":          {[]string{"%test\n" + example}, ""},
		"example beside a test":  {[]string{"%test\n" + example + b}, "declares Example, which no"},
		"example without output": {[]string{"%test\nfunc Example() {}\n" + b}, ""},
		"fuzz target":            {[]string{"%test\nfunc FuzzA(*testing.F) {}\n" + b}, "declares FuzzA"},

		"after another cell's": {[]string{"%test\n" + b, "%test\nfunc check(t *testing.T) {}"}, misnamed},
		"beside another": {
			[]string{"%test\n" + b + "func TsetA(t *testing.T) { t.Fatal(`TsetA`) }"}, misnamed,
		},
		"in lower case": {[]string{"%test\n" + b + "func testA(t *testing.T) {}"}, misnamed},
		"unused helper": {[]string{"%test\n" + b + setup + "func testLog(t *testing.T) int { return 0 }"}, ""},
		"helper of a skipped cell": {
			[]string{"%test\n" + setup, "// test: skip\n%test\nfunc TestB(t *testing.T) { setup(t) }"}, "",
		},
	} {
		var cells []object
		for _, source := range c.cells {
			cells = append(cells, ran(source, ""))
		}
		writeNotebook(t, dir+"/n.ipynb", cells...)

		notes := strings.Join(write(t, dir+"/n.ipynb").Notes, "\n")
		assert.Contains(t, notes, c.want, name)
		assert.Equal(t, c.want != "", strings.Contains(notes, "fails its test"), "%s: %s", name, notes)
	}
}

func TestATestCellThatMatchesNothingFails(t *testing.T) {
	dir := newModule(t)
	writeNotebook(t, dir+"/n.ipynb",
		ran("%test\nfunc TestA(t *testing.T) { t.Run(`a`, func(*testing.T) {}) }", ""),
		ran("%test -test.run=TestTypo", ""),
		ran("%test -test.run=^$ -test.bench=B -test.benchtime=1x\nfunc BenchmarkB(*testing.B) {}", ""),
		ran("%test -test.run=^$ -test.bench=Typo", ""),
	)
	write(t, dir+"/n.ipynb")

	verdicts, out := goTest(dir, "-short", "./n-test")
	assert.Equal(t, map[string]string{
		"TestA": "PASS", "TestCell2": "FAIL", "TestCell3": "PASS", "TestCell4": "FAIL",
	}, verdicts, out)

	verdicts, out = goTest(dir, "-run", "TestA/other", "./n-test")
	assert.Equal(t, map[string]string{"TestA": "SKIP"}, verdicts, out)
}
