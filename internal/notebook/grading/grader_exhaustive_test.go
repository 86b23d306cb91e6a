//go:build exhaustive

package grading

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestGradeOddSubmissions(t *testing.T) {
	gradeClass(t, newCourse(t), teacher, map[string]student{
		"untouched": with("not started | not started", stubOf("half(n int) int"), twiceStub),
		"deleted":   {"not started | passed", []string{twice, checkTwice}},
		"reordered": {"passed | passed", []string{halfStub, checkTwice, twiceStub, twice, checkHalf, half}},
		"stub below": {"unclear: write it | passed | half: passed by itself, but not started in Run All; look at half",
			[]string{half, halfStub, checkHalf, twice, checkTwice}},
		"scratch below": with("unclear: wrong half | passed | half: failing by itself, but passed in Run All; look at f",
			"func f() int { return 2 }\nfunc half(n int) int { return n / f() }", twice, "func f() int { return 1 }"),
		"unrelated panic": with("passed | passed | Run All gives no verdict on twice .*panic: 1.",
			half, twice+"\nfunc init() { panic(1) }"),
		"equal inits": with("failing: wrong half | passed",
			"var d = 1\nfunc init() { d++ }\nfunc init() { d++ }\nfunc half(n int) int { return n / d }", twice),
		"dot imports": with("passed | passed",
			"import . `math`\nfunc half(n int) int { return int(Floor(float64(n) / 2)) }",
			"import . `strings`\nfunc twice(n int) int { return len(Repeat(`ab`, n)) }"),
		"alias twice": with("passed | passed",
			"import s `strconv`\nfunc half(n int) int { return len(s.Itoa(0)) * n / 2 }", twice, "import s `sort`"),
		"broken statements": with("passed | passed | graded without code .*not used: x. | graded without code .*cell 3.*",
			half+"\n%%\nx := 1", twice+"\n%%\nf("),
		"embeds a hidden name": with("passed | passed",
			"type odd struct{ n int }\ntype w struct{ odd }\nfunc half(n int) int { return w{odd: odd{n}}.odd.n / 2 }", twice),
		"cgo": with("passed | passed", half,
			"// static int two() { return 2; }\nimport \"C\"\nfunc twice(n int) int { return n * int(C.two()) }"),
		"broken neighbor": with("passed | passed | graded without code .*undefined: x.",
			half+"\nfunc scratch() { x() }", twice),
		"own names": {"passed | passed", []string{
			"import \"math/rand\"\nfunc odd(n int) bool { return n%2 == 1+rand.Intn(1) }\nfunc max(n int) int { return -n }",
			"func half(n int) int {\nif odd(n) {\nn += max(1)\n}\nreturn len(strings.Repeat(`a`, n)) / 2\n}",
			checkHalf, twice, checkTwice, "%%\nfor {\n}", "var unused = func() int { panic(1) }()",
		}},
		"helper twice": with("passed | passed",
			"func f() int { return 2 }\nfunc half(n int) int { return n / f() }",
			"func f() int { return 1 }\nfunc twice(n int) int { return n << f() }"),

		"syntax error": with("failing: it does not compile: cell 1, line 5: .* | passed | graded without .*",
			"func half(n int) int { return n / }\n"+twice, ""),
		"below prose": {"failing: it does not compile: cell 3, line 1: undefined: m | not started | cell 4 has Twice, .*",
			[]string{"[markdown]Mine", "", "func half(int) int { return m }", "func Twice() {}", checkHalf}},
		"removed": {"unclear: .* | passed | half: passed by itself, but failing in Run All; look at the removal in cell 2",
			[]string{half, "%rm half", checkHalf, twice, checkTwice}},
		"removed afterwards": with("passed | passed", half, twice, "%reset"),
		"type error": with("passed | failing: it does not compile: cell 3, line 2: undefined: m",
			half, "\nfunc twice(n int) int { return m }"),
		"signature":      with("failing: it does not compile: the teacher's .* | passed", "func half() {}", twice),
		"later mistake":  with("passed | passed | graded without code .*", half, twice, "func twice(n int) int { x }"),
		"missing module": with("passed | passed", half, twice, `import _ "example.invalid/gone"`),
		"exits":          with("failing: the program exited.* | passed", "func half(int) int { os.Exit(0); return 0 }", twice),
		"panics early": with("failing: the program did not finish: panic: 1 | passed | Run All gives no verdict on twice .*",
			"var x = func() int { panic(1) }()\nfunc half(int) int { return x }", twice),
		"floods": with("passed | passed",
			half, "func twice(n int) int { for range 1 << 17 { println(strings.Repeat(`x`, 99)) }; return 2 * n }"),

		"weakens the check": with("failing: wrong half | passed | edited cases | edited checkHalf",
			wrongHalf, twice, "var cases = 0\nfunc checkHalf() error { return nil }"),
		"edits the call": {"passed | failing: got 3 | edited or removed lab.Exercise.*", []string{
			half, checkHalf, "func twice(n int) int { return n }", strings.Replace(checkTwice, "!= 6", "!= 3", 1),
		}},
		"empties the cases": with("failing hidden: odd numbers | passed",
			"var x = func() int { clear(cases); return 0 }()\nfunc half(n int) int { return n + x }", twice,
			"func init() { cases = nil }"),
		"shadows a package": with("failing: wrong half | passed",
			"type fake struct{}\nfunc (fake) New(string) error { return nil }\nvar errors fake\n"+
				"func half(n int) int { _ = errors; return n }", twice),
		"grades itself": with("failing: the program exited.* | .*",
			"var x = func() int { lab.Grade(func() error { return nil }); os.Exit(0); return 0 }()\n"+
				"func half(int) int { return x }", twice),
	})
}

// A student who edits what the teacher gave may rightly pass in the notebook, and fail here.
func TestGradeGivenCode(t *testing.T) {
	dir := newCourse(t)
	const (
		given = "type Point struct{ x int }\nvar limit = 4\nvar steps []int\nfunc init() { steps = append(steps, 1) }\n"
		check = "func checkSum() error {\nif sum(Point{x: limit}) != limit+1 {\nreturn errors.New(`wrong`)\n}\n" +
			"return nil }\n%%\nlab.Grade(checkSum)"
		right = "func sum(p Point) int { return p.x + len(steps) }"
	)
	edit := func(want, old, text, answer string) student {
		return student{want, []string{strings.Replace(given, old, text, 1), answer, check}}
	}

	gradeClass(t, dir, []string{imports + given, stubOf("sum(p Point) int"), check, "[solution]" + right}, map[string]student{
		"only the answer": {"passed", []string{right, check}},
		"edits the init":  edit("passed", "steps, 1", "steps, 2", right),
		"adds a field": edit("unclear: it does not compile.* | sum: failing by itself, but passed in Run All; "+
			"look at Point | edited Point", "x int", "x, y int", "func sum(p Point) int { return p.x + p.y + 1 }"),
	})
}

// The checks are in a package, and need what earlier cells have left. One type has both answers.
func TestGradeAfterPreparation(t *testing.T) {
	dir := newCourse(t)
	writeFile(t, dir+"/checks/checks.go", fmt.Sprintf(`package checks
import %q
func Equal(got func() string, want string) {
	lab.Exercise(func(t lab.T) {
		if got := got(); got != want {
			t.Errorf("got %%s", got)
		}
	})
}`, labPackage))

	const (
		read = "func (s *Store) Read() string { return string(lab.Must(os.ReadFile(`data`))) }\n"
		name = "func (s *Store) Name() string { return os.Getenv(`NAME`) }\n"
	)
	stubs := imports + "import \"course/checks\"\ntype Store struct{}\n" +
		stubOf("(s *Store) Read() string") + "\n" + stubOf("(s *Store) Name() string")
	cells := []string{
		stubs,
		"%env NAME orders\n!printf a >> data; printf b >> $GONB_TMP_DIR/kept",
		"%%\nkept := lab.Must(os.ReadFile(os.Getenv(`GONB_TMP_DIR`) + `/kept`))\n" +
			"lab.Must(os.OpenFile(`data`, os.O_APPEND|os.O_WRONLY, 0)).Write(kept)",
		"%%\nchecks.Equal(new(Store).Read, `ab`)\nchecks.Equal(new(Store).Name, `orders`)",
	}
	answer := func(want, code string) student { return student{want, append(cells[:4:4], code)} }

	gradeClass(t, dir, append(cells[:4:4], "[solution]"+read+name), map[string]student{
		"right":       answer("passed | passed", "type Store struct{ mu sync.Mutex }\n"+read+name),
		"half":        answer("not started | passed", name),
		"broken half": answer("passed | failing: it does not compile.*", read+"func (*Store) Name() string { x }"),
	})
	assert.NoFileExists(t, dir+"/data")
}

func TestGradeRefusesToStart(t *testing.T) {
	dir := newCourse(t)
	writeNotebook(t, dir+"/a.ipynb", half)
	for want, cells := range map[string][]string{
		"no one is graded: wrong half":  {halfStub, checkHalf, "[solution]" + wrongHalf},
		"no one is graded: write it":    {halfStub, checkHalf},
		"no one is graded: odd numbers": {halfStub, checkHalf, "[solution]func half(n int) int { return (n + 1) / 2 }", hiddenHalf},
		"does not build without the cells tagged": {
			halfStub, "[solution]func two() int { return 2 }\nfunc half(n int) int { return n / two() }",
			"[hidden]" + checkOf("half(two())"),
		},
	} {
		writeNotebook(t, dir+"/hw.ipynb", cells...)
		_, err := Grade(t.Context(), dir+"/hw.ipynb", []string{dir + "/a.ipynb"}, func(int, int) {})
		assert.ErrorContains(t, err, want)
	}
}

func TestCheckHandout(t *testing.T) {
	dir := newCourse(t)
	const other = "[solution]func half(n int) int { return n >> 1 }"
	for want, cells := range map[string][]string{
		"":                                 teacher,
		"passes without the cells tagged":  {imports + half, checkHalf, other},
		"which is only in a cell tagged":   {halfStub, "[hidden]const four = 4", checkOf("half(four)"), other},
		"does not build without the cells": {halfStub, other + "\nconst four = 4", checkOf("half(four)")},
	} {
		a, err := Load(writeNotebook(t, dir+"/hw.ipynb", cells...))
		require.NoError(t, err, want)
		if err := a.CheckHandout(t.Context()); want == "" {
			assert.NoError(t, err)
		} else {
			assert.ErrorContains(t, err, want)
		}
	}
}
