package grading

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var imports = fmt.Sprintf("import (\n%q\n\"math/rand/v2\"\n)\n", labPackage)

const (
	checkHalf = `var cases = map[int]int{4: 2, 8: 4}

func checkHalf() error {
	_ = rand.IntN(1)
	for n, want := range cases {
		if got := half(n); got != max(want, 0) {
			return errors.New("wrong half")
		}
	}
	return nil
}
%%
lab.Grade(checkHalf)`
	checkTwice = `%%
n := 3
fmt.Println(half(n))
lab.Exercise(func(t lab.T) {
	if got := twice(n); got != 6 {
		t.Errorf("got %d", got)
	}
})`
	hiddenHalf = `[hidden]func odd() int { return 7 }
%%
lab.Grade(func() error {
	if half(odd()) != 3 {
		return errors.New("odd numbers")
	}
	return nil
})`

	half      = "func half(n int) int { return n / 2 }"
	wrongHalf = "func half(n int) int { return n }"
	twice     = "func twice(n int) int { return 2 * n }"
)

var (
	halfStub  = imports + stubOf("half(n int) int")
	twiceStub = stubOf("twice(n int) int")
	teacher   = []string{
		"[markdown]# Homework", halfStub, checkHalf, "[solution]" + half, hiddenHalf, twiceStub, checkTwice, "[solution]" + twice,
	}
)

var passedMark = regexp.MustCompile(`(^|\| )passed`)

// gradeClass grades a class, and checks the summary of each student.
func gradeClass(t *testing.T, dir string, teacher []string, class map[string]student) {
	writeNotebook(t, dir+"/hw.ipynb", teacher...)
	for name, s := range class {
		if s.cells != nil {
			writeNotebook(t, filepath.Join(dir, "class", name, "hw.ipynb"), s.cells...)
		}
	}

	done := 0
	report, err := Grade(t.Context(), dir+"/hw.ipynb", []string{dir + "/class"}, func(n, _ int) { done = n })
	require.NoError(t, err)
	require.Len(t, report.Students, len(class))
	assert.Equal(t, len(class), done)

	for _, r := range report.Students {
		want := strings.ReplaceAll(class[r.Student].want, "|", `\|`)
		assert.Regexp(t, "(?s)^"+want+"$", strings.ReplaceAll(summary(r), dir+"/", ""), r.Student)
		assert.Equal(t, len(passedMark.FindAllString(want, -1)), r.Score, r.Student)
	}
}

type student struct {
	want  string // a pattern for the summary
	cells []string
}

// with returns a student who has filled in the teacher's two stubs, and added more cells.
func with(want, first, second string, more ...string) student {
	return student{want, append([]string{imports + first, checkHalf, second, checkTwice}, more...)}
}

func TestGrade(t *testing.T) {
	dir := newCourse(t)
	writeFile(t, dir+"/class/broken/hw.ipynb", `{"cells": [`)
	writeFile(t, dir+"/class/missing/notes.txt", "")
	writeFile(t, dir+"/class/huge/hw.ipynb", "")
	require.NoError(t, os.Truncate(dir+"/class/huge/hw.ipynb", 20<<30))

	const unread = "not graded | not graded | "
	gradeClass(t, dir, teacher, map[string]student{
		"broken":  {want: unread + "cannot read class/broken/hw.ipynb .*"},
		"missing": {want: unread + "found only class/missing/notes.txt | class/missing/hw.ipynb is missing"},
		"huge":    {want: unread + ".* may have 100 MiB.*"},

		"right":          with("passed | passed", half, twice),
		"fits the cases": with("failing hidden: odd numbers | passed", "func half(n int) int { return cases[n] }", twice),
	})
}

// Each answer notes its runs in a file. The slow one reaches a limit of package lab in its first.
func TestAnAnswerThatTimesOutRunsAgainAlone(t *testing.T) {
	dir := newCourse(t)
	runs := filepath.Join(t.TempDir(), "runs")
	answer := func(name string) string {
		return fmt.Sprintf(`func a() {
	before, _ := os.ReadFile(%[1]q)
	lab.Must(os.OpenFile(%[1]q, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)).WriteString("%[2]s ")
	if %[2]q == "slow" && !strings.Contains(string(before), "slow") {
		panic(lab.Guard(time.Millisecond, func() { select {} }))
	}
}`, runs, name)
	}
	stub := fmt.Sprintf("import %q\n", labPackage) + stubOf("a()")
	writeNotebook(t, dir+"/hw.ipynb", stub, checkOf("a()"), "[solution]func a() {}")
	writeNotebook(t, dir+"/class/1.ipynb", answer("slow"), checkOf("a()"))
	writeNotebook(t, dir+"/class/2.ipynb", answer("quick"), checkOf("a()"))

	var done []int
	report, err := Grade(t.Context(), dir+"/hw.ipynb", []string{dir + "/class"}, func(n, _ int) { done = append(done, n) })
	require.NoError(t, err)
	assert.Equal(t, "passed", summary(report.Students[0]))
	assert.Equal(t, "passed", summary(report.Students[1]))
	assert.Equal(t, []int{0, 1, 2}, done)

	data, err := os.ReadFile(runs)
	require.NoError(t, err)
	assert.Contains(t, []string{"slow quick slow", "quick slow slow"}, strings.TrimSpace(string(data)))
}
