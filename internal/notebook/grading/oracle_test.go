package grading

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The oracle of Grade is a plain Go program with all of a submission's declarations, the last
// version of each, and the teacher's checks. It shares no code with the grader.

var (
	firstSeed = flag.Uint64("first", 6, "the first seed of TestMarksEqualAPlainRun")
	seedCount = flag.Uint64("seeds", 3, "its number of submissions")
)

// Each style declares the function NEW, which has the results of the function OLD. A blank line
// separates declarations, which may end up in any cell.
var styles = map[string]string{
	"helper":  "func NEW(n int) int { return OLD(n) }",
	"closure": "var NEW = func(n int) int { return OLD(n) }",
	"method": "type NEWType struct{ n int }\n\nfunc (x *NEWType) get() int { return OLD(x.n) }\n\n" +
		"func NEW(n int) int { return (&NEWType{n}).get() }",
	"interface": "type NEWText int\n\nfunc (x NEWText) String() string { return fmt.Sprint(OLD(int(x))) }\n\n" +
		"func NEW(n int) (m int) { fmt.Sscan(fmt.Sprint(NEWText(n)), &m); return m }",
	"embedding": "type NEWInner struct{}\n\nfunc (NEWInner) of(n int) int { return OLD(n) }\n\n" +
		"type NEWOuter struct{ NEWInner }\n\n" +
		"func NEW(n int) int { return any(NEWOuter{}).(interface{ of(int) int }).of(n) }",
	"generics": "type NEWBox[T ~int] struct{ v T }\n\nfunc (b NEWBox[T]) apply(f func(T) T) T { return f(b.v) }\n\n" +
		"func NEW(n int) int { return NEWBox[int]{n}.apply(OLD) }",
	"sorts the teacher's type": "func (o Offsets) Len() int { return len(o) }\n\n" +
		"func (o Offsets) Less(i, j int) bool { return o[i] < o[j] }\n\n" +
		"func (o Offsets) Swap(i, j int) { o[i], o[j] = o[j], o[i] }\n\n" +
		"func NEW(n int) int { o := Offsets{99, OLD(n)}; sort.Sort(o); return o[0] }",
	"type alias": "type NEWAlias = Offsets\n\nfunc (o NEWAlias) NEWFirst() int { return OLD(o[0]) }\n\n" +
		"func NEW(n int) int { return Offsets{n}.NEWFirst() }",
	"import alias": "import NEWconv \"strconv\"\n" +
		"func NEW(n int) int { m, _ := NEWconv.Atoi(NEWconv.Itoa(OLD(n))); return m }",

	"init":               table + "func init() { NEWTable = func(n int) int { return OLD(n) } }",
	"init with a helper": table + fill + "func init() { NEWFill() }",
	"blank variable":     table + fill + "var _ = NEWFill()",
	"named variable":     table + fill + "var NEWReady = NEWFill()",
	"init with a method": table + "type NEWLoader int\n\nfunc (NEWLoader) load() { NEWTable = OLD }\n\n" +
		"func init() { new(NEWLoader).load() }",
	"the teacher's table": "func NEW(n int) int { return registry[\"NEW\"](n) }\n\n" +
		"func init() { register(\"NEW\", OLD) }",
	"the environment": "func NEW(n int) int { return OLD(n) * len(os.Getenv(\"NEW\")) }\n\n" +
		"func init() { os.Setenv(\"NEW\", \"x\") }",
}

const (
	table = "var NEWTable func(int) int\n\nfunc NEW(n int) int { return NEWTable(n) }\n\n"
	fill  = "func NEWFill() bool { NEWTable = OLD; return true }\n\n"
)

// The teacher's code, whose hidden check passes anything if its cases are not filled.
const (
	oracleGiven = "type Offsets []int\n\nvar registry = map[string]func(int) int{}\n\n" +
		"func register(name string, f func(int) int) { registry[name] = f }"
	oracleStub  = "func half(n int) int { panic(lab.YourTurn(`write it`)) }"
	oracleCheck = `func checkHalf() error {
	if o := (Offsets{half(8)}); o[0] != 4 {
		return errors.New("even")
	}
	return nil
}`
	oracleHidden = `var odd []int
func addOdd() int { odd = append(odd, 7, 9); return len(odd) }
func checkOdd() error {
	for _, n := range odd {
		if half(n) != n/2 {
			return errors.New("odd")
		}
	}
	return nil
}
`
)

var fillsHidden = []string{"func init() { addOdd() }", "var _ = addOdd()", "var count = addOdd()"}

// A sample is the cells of a generated submission.
type sample struct {
	styles      []string
	cells       []string
	hasConflict bool // the grader and a plain run may rightly differ
}

func newSample(seed uint64) (s sample) {
	r := rand.New(rand.NewPCG(seed, 0))
	results := []string{"n / 2", "n >> 1", "(n + 1) / 2", "n"}
	s.cells = []string{"func f0(n int) int { return " + results[seed%4] + " }"}

	names := slices.Sorted(maps.Keys(styles))
	for i, at := range r.Perm(len(names))[:5] {
		s.styles = append(s.styles, names[at])
		code := strings.NewReplacer("OLD", fmt.Sprint("f", i), "NEW", fmt.Sprint("f", i+1)).Replace(styles[names[at]])
		s.cells = append(s.cells, strings.Split(code, "\n\n")...)
	}
	s.cells = append(s.cells, "func half(n int) int { return f5(n) }", "func unused() { panic(1) }")
	r.Shuffle(len(s.cells), func(i, j int) { s.cells[i], s.cells[j] = s.cells[j], s.cells[i] })

	switch r.IntN(12) {
	case 0, 1:
		s.cells = slices.Insert(s.cells, 0, "func half(n int) int { return 0 }") // a draft
	case 2:
		s.cells = append(s.cells, "func f0(n int) int { return "+results[r.IntN(4)]+" }")
	case 3:
		s.cells, s.hasConflict = append(s.cells, oracleStub), true
	case 4:
		s.cells, s.hasConflict = append(s.cells, "func init() { unused() }"), true
	}
	return s
}

var (
	declaredName = regexp.MustCompile(`^(?:func|var|type) (\w+)`)
	verdict      = regexp.MustCompile(`(?m)^(PASSED|FAILING|NOT STARTED)`)
)

// plainMark runs some declarations with the checks, and returns "" if it gets no verdicts.
func plainMark(t *testing.T, cells []string) Status {
	imports := fmt.Sprintf("import (%q; `errors`; `fmt`; `os`; `sort`)\n", labPackage)
	code := "var _, _, _ = fmt.Sprint, os.Exit, sort.Sort\n"
	for i, cell := range cells {
		if strings.HasPrefix(cell, "import ") {
			line, rest, _ := strings.Cut(cell, "\n")
			imports, cell = imports+line+"\n", rest
		}
		head := declaredName.FindString(cell)
		replaces := func(later string) bool { return declaredName.FindString(later) == head }
		if slices.Contains([]string{"", "func init", "var _"}, head) || !slices.ContainsFunc(cells[i+1:], replaces) {
			code += cell + "\n"
		}
	}
	writeFile(t, "plain/main.go", "package main\n"+imports+code+"func main() { lab.Grade(checkHalf); lab.Grade(checkOdd) }")

	out, _ := exec.Command("go", "run", "./plain").CombinedOutput() // the output shows a failure
	switch strings.Join(verdict.FindAllString(string(out), -1), ", ") {
	case "PASSED, PASSED":
		return Passed
	case "PASSED, FAILING":
		return FailingHidden
	case "FAILING, FAILING", "FAILING, PASSED":
		return Failing
	case "NOT STARTED, NOT STARTED":
		return NotStarted
	}
	require.Contains(t, string(out), "panic: 1")
	return ""
}

func TestMarksEqualAPlainRun(t *testing.T) { compareWithPlainRuns(t, *firstSeed, *seedCount) }

// compareWithPlainRuns grades a class with one submission for each seed.
func compareWithPlainRuns(t *testing.T, first, count uint64) {
	enterCourse(t)
	given := fmt.Sprintf("import grader %q\n", labPackage) + oracleGiven
	check := oracleCheck + "\n%%\ngrader.Grade(checkHalf)"
	hidden := oracleHidden + fillsHidden[first%3]
	writeNotebook(t, "hw.ipynb", given, oracleStub, check,
		"[solution]func half(n int) int { return n / 2 }", "[hidden]"+hidden+"\n%%\ngrader.Grade(checkOdd)")

	var paths []string
	for seed := first; seed < first+count; seed++ {
		cells := slices.Concat([]string{given, oracleStub}, newSample(seed).cells, []string{check})
		paths = append(paths, writeNotebook(t, fmt.Sprintf("class/%d.ipynb", seed), cells...))
	}
	report, err := Grade(t.Context(), "hw.ipynb", paths, func(int, int) {})
	require.NoError(t, err)
	require.Len(t, report.Students, len(paths))

	for i, r := range report.Students {
		s := newSample(first + uint64(i))
		about := fmt.Sprintf("seed %s, %q: %s", r.Student, s.styles, summary(r))
		want := plainMark(t, slices.Concat([]string{oracleGiven}, s.cells, []string{oracleCheck, hidden}))
		t.Logf("%s; a plain run: %s", about, want)

		switch got := r.Marks[0].Status; {
		case want == "":
			assert.Contains(t, summary(r), "Run All gives no verdict", about)
		case got == Unclear:
			assert.True(t, s.hasConflict && r.Notes != nil && r.Score == 0, about)
		default:
			assert.Equal(t, want, got, about)
		}
	}
}
