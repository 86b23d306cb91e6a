package grading

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The oracle of Grade goes through a submission's cells, and runs their commands and statements. It
// ends with a plain Go program of the declarations that are left, and the teacher's checks. It shares
// no code with the grader.

var (
	firstSeed = flag.Uint64("first", 48, "the first seed of TestMarksEqualAPlainRun")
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

// A twist is what a student adds between the answer and the check.
type twist struct {
	cells   []string
	inCheck string // the statements before the call of lab.Grade
	doubts  doubts
}

// doubts says which answers may rightly get the mark unclear.
type doubts int

const (
	none doubts = iota
	wrongOnes
	all
)

const (
	needsFile  = "func half(n int) int { b, _ := os.ReadFile(`one`); return f5(n) * min(1, len(b)) }"
	hatesFile  = "func half(n int) int { b, _ := os.ReadFile(`one`); return f5(n) + len(b) }"
	needsEnv   = "func half(n int) int { return f5(n) * len(os.Getenv(`ONE`)) }"
	writesFile = "os.WriteFile(`./one`, []byte{1}, 0o600)"
)

// Their number is odd, so that successive seeds give each one a right and a wrong answer.
var twists = []twist{
	{},
	{cells: []string{"func half(n int) int { return 0 }", "func half(n int) int { return f5(n) }"}},
	{cells: []string{"func f0(n int) int { return n - n/2 }"}},
	{cells: []string{oracleStub}, doubts: all},
	{cells: []string{"func init() { unused() }"}, doubts: all},

	{cells: []string{"%%\n" + writesFile}, inCheck: "fmt.Println(1)"},
	{cells: []string{hatesFile, "!ls -l", "%%\nfmt.Println(half(2))"}},
	{cells: []string{"%rm unused half", "func half(n int) int { return f5(n) }"}},
	{cells: []string{"%rm f2"}, doubts: all},
	{cells: []string{"%rm init _"}, doubts: all},
	{cells: []string{"%reset"}, doubts: all},
	{cells: []string{hatesFile, "%%\nos.WriteFile(`two`, nil, 0o600)"}, doubts: wrongOnes},
	{cells: []string{"%rm half"}, doubts: all},

	{cells: []string{needsFile, "%%\n" + writesFile}, doubts: all},
	{cells: []string{hatesFile, "func setUp() { " + writesFile + " }", "%%\nsetUp()"}, doubts: all},
	{cells: []string{needsFile, "!echo > one"}, doubts: all},
	{cells: []string{hatesFile, "%%sh\necho > one"}, doubts: all},
	{cells: []string{needsFile, "%%writefile one\n1"}, doubts: all},
	{cells: []string{needsEnv, "%env ONE 1"}, doubts: all},
	{cells: []string{needsEnv}, inCheck: "os.Setenv(`ONE`, `1`)", doubts: all},
	{cells: []string{"var one int", "func half(n int) int { return f5(n) * one }"}, inCheck: "one = 1", doubts: all},
}

// A sample is a generated submission.
type sample struct {
	twist
	styles       []string
	cells        []string
	mayBeUnclear bool
}

func newSample(seed uint64) (s sample) {
	r := rand.New(rand.NewPCG(seed, 0))
	results := []string{"n / 2", "(n + 1) / 2", "n >> 1", "n"}
	s.cells = []string{"func f0(n int) int { return " + results[seed%4] + " }"}

	names := slices.Sorted(maps.Keys(styles))
	for i, at := range r.Perm(len(names))[:5] {
		s.styles = append(s.styles, names[at])
		code := strings.NewReplacer("OLD", fmt.Sprint("f", i), "NEW", fmt.Sprint("f", i+1)).Replace(styles[names[at]])
		s.cells = append(s.cells, strings.Split(code, "\n\n")...)
	}
	s.cells = append(s.cells, "func half(n int) int { return f5(n) }", "func unused() { panic(1) }")
	r.Shuffle(len(s.cells), func(i, j int) { s.cells[i], s.cells[j] = s.cells[j], s.cells[i] })

	s.twist = twists[seed%uint64(len(twists))]
	s.cells = append(s.cells, s.twist.cells...)
	s.mayBeUnclear = s.doubts == all || (s.doubts == wrongOnes && seed%2 == 1)
	return s
}

var (
	declaredName = regexp.MustCompile(`(?m)^(?:func|var|type) (\w+)`)
	verdict      = regexp.MustCompile(`(?m)^(PASSED|FAILING|NOT STARTED)`)
)

// plainProgram returns a program with the last version of each declaration.
func plainProgram(cells []string, statements string) string {
	imports := fmt.Sprintf("import (%q; `errors`; `fmt`; `os`; `sort`)\n", labPackage)
	code := "var _, _, _, _, _ = lab.Grade, errors.New, fmt.Sprint, os.Exit, sort.Sort\n"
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
	return "package main\n" + imports + code + "func main() {\n" + statements + "\n}"
}

// plainMark runs a sample and then the checks in dir, and returns "" if they crash without a verdict.
func plainMark(t *testing.T, dir string, s sample, checks ...string) Status {
	require.NoError(t, os.MkdirAll(dir, 0o755))
	env, known := os.Environ(), []string{oracleGiven, oracleStub}
	shell := func(script string) string {
		cmd := exec.Command("sh", "-c", script)
		cmd.Dir, cmd.Env = dir, env
		out, _ := cmd.CombinedOutput() // the output shows a failure
		return string(out)
	}
	run := func(statements string) string {
		writeFile(t, dir+"/main.go", plainProgram(known, statements))
		return shell("go run -ldflags=-s main.go")
	}

	for _, cell := range s.cells {
		first, rest, _ := strings.Cut(cell, "\n")
		switch words := strings.Fields(first); {
		case first == "%%":
			run(rest)
		case first[0] == '!' || first == "%%sh":
			shell(strings.TrimPrefix(cell[1:], "%sh"))
		case words[0] == "%%writefile":
			writeFile(t, dir+"/"+words[1], rest)
		case words[0] == "%env":
			env = append(env, words[1]+"="+words[2])
		case first == "%reset":
			known = nil
		case words[0] == "%rm":
			known = slices.DeleteFunc(known, func(code string) bool {
				name := declaredName.FindStringSubmatch(code)
				return name != nil && slices.Contains(words[1:], name[1])
			})
		default:
			known = append(known, cell)
		}
	}

	known = append(known, checks...)
	out := run(s.inCheck + "\nlab.Grade(checkHalf)\nlab.Grade(checkOdd)")
	switch strings.Join(verdict.FindAllString(out, -1), ", ") {
	case "PASSED, PASSED":
		return Passed
	case "PASSED, FAILING":
		return FailingHidden
	case "FAILING, FAILING", "FAILING, PASSED":
		return Failing
	case "NOT STARTED, NOT STARTED":
		return NotStarted
	}
	if strings.Contains(out, "undefined: ") && s.doubts == all {
		return Failing
	}
	require.Contains(t, out, "panic: ")
	return ""
}

func TestMarksEqualAPlainRun(t *testing.T) { compareWithPlainRuns(t, *firstSeed, *seedCount) }

// compareWithPlainRuns grades a class with one submission for each seed.
func compareWithPlainRuns(t *testing.T, first, count uint64) {
	dir := newCourse(t)
	given := fmt.Sprintf("import grader %q\n", labPackage) + oracleGiven
	check := oracleCheck + "\n%%\ngrader.Grade(checkHalf)"
	hidden := oracleHidden + fillsHidden[first%3]
	writeNotebook(t, dir+"/hw.ipynb", given, oracleStub, check,
		"[solution]func half(n int) int { return n / 2 }", "[hidden]"+hidden+"\n%%\ngrader.Grade(checkOdd)")

	var paths []string
	for seed := first; seed < first+count; seed++ {
		s := newSample(seed)
		own := strings.Replace(check, "%%", "%%\n"+s.inCheck, 1)
		cells := slices.Concat([]string{given, oracleStub}, s.cells, []string{own})
		paths = append(paths, writeNotebook(t, fmt.Sprintf("%s/class/%d.ipynb", dir, seed), cells...))
	}
	report, err := Grade(t.Context(), dir+"/hw.ipynb", paths, func(int, int) {})
	require.NoError(t, err)
	require.Len(t, report.Students, len(paths))

	for i, r := range report.Students {
		s := newSample(first + uint64(i))
		about := fmt.Sprintf("seed %s, %q, %q: %s", r.Student, s.styles, s.twist.cells, summary(r))
		want := plainMark(t, dir+"/plain"+r.Student, s, oracleCheck, hidden)
		t.Logf("%s; a plain run: %s", about, want)

		switch got := r.Marks[0].Status; {
		case got == Unclear:
			assert.True(t, s.mayBeUnclear && r.Notes != nil && r.Score == 0, about)
		case want == "":
			assert.Contains(t, summary(r), "Run All gives no verdict", about)
		default:
			assert.Equal(t, want, got, about)
		}
	}
}
