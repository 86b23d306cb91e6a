//go:build exhaustive

package nbtest

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
)

const (
	stub     = "func double(n int) int { panic(lab.YourTurn(`write double`)) }"
	solution = "func double(n int) int { return 2 * n }"
	checker  = `func check(f func(int) int, want int) error {
	if got := f(3); got != want {
		return fmt.Errorf("got %d", got)
	}
	return nil
}`
	grading = "%%\nlab.Grade(func() error { return check(double, 6) })"
)

func TestEachUnsolvedExerciseIsListed(t *testing.T) {
	const local = "%%%%\nwant := %d\nlab.Grade(func() error { return check(func(int) int { return 1 }, want) })"
	dir := newModuleWithLab(t)
	passed, exercises, out := solve(t, dir,
		unrun(labImport+checker+"\n"+stub+"\nfunc grade(err error) { lab.Grade(func() error { return err }) }"),
		ran(grading+"\nfmt.Println(`PASSED`)", "PASSED\n", savedVerdict("PASSED")),
		unrun("%%\ngrade(errors.New(`lost`))"),
		unrun("%%\nfor _, err := range []error{io.EOF, nil} {\n\tgrade(err)\n}"),
		unrun(fmt.Sprintf(local, 2)),
		unrun(fmt.Sprintf(local, 1)),
		unrun("// test: skip\n%%\nlab.Exercise(func(lab.T) {})"),
		unrun("%%\nlab.Exercise(func(lab.T) { fmt.Println(`PASSED`); os.Exit(0) })"),
	)
	assert.False(t, passed, out)
	assert.Equal(t, []string{
		"cell 2 not started", "cell 3 failing", "cell 4 failing", "cell 4 passed", "cell 5 failing",
		"cell 6 passed", "cell 7 not started", "cell 8 failing",
	}, exercises, out)
	assert.Regexp(t, `cell 2: lab.Grade\(.*check\(double, 6\).*\n +write double\n`, out)
}

func TestACopyOfACheckIsTheSameExercise(t *testing.T) {
	const named = "func named() error { return check(double, %d) }\n%%%%\nlab.Grade(named)"
	dir := newModuleWithLab(t)
	passed, exercises, out := solve(t, dir,
		unrun(labImport+checker+"\n"+stub),
		unrun(fmt.Sprintf(named, 6)),
		unrun("func task() error { panic(lab.YourTurn(`write task`)) }\n%%\nlab.Grade(task)"),
		unrun(solution+"\nfunc task() error { return nil }\n%%\nlab.Grade(task)"),
		unrun("// pasted\n"+fmt.Sprintf(named, 6)),
		unrun(fmt.Sprintf(named, 7)),
		tagged("hidden", unrun("%%\nlab.Grade(func() error { return check(double, 8) })")),
	)
	assert.False(t, passed, out)
	assert.Equal(t, []string{"cell 5 passed", "cell 4 passed", "cell 6 failing", "cell 7 failing"}, exercises, out)
}

func TestTheTeachersNotebookIsSolved(t *testing.T) {
	dir := newModuleWithLab(t)
	passed, exercises, out := solve(t, dir,
		ran(labImport+checker+"\n"+stub, "saved output is ignored", object{"output_type": "error"}),
		unrun(grading),
		tagged("solution", unrun(solution+"\n%%\nfmt.Println(double(1))\n"+
			"lab.Grade(func() error {\n\treturn check(double, 6) // again\n})")),
		unrun("func task() error { panic(lab.YourTurn(`write task`)) }\n%%\nlab.Grade(task)"),
		tagged("solution", unrun("func task() error { return nil }\n%%\nlab.Grade(task)")),
	)
	assert.True(t, passed, out)
	assert.Equal(t, []string{"cell 3 passed", "cell 5 passed"}, exercises, out)
}

func TestANotebookWithoutExercisesIsNotSolved(t *testing.T) {
	dir := newModule(t)
	passed, _, out := solve(t, dir, ran("%%\nfmt.Println(`PASSED`)", "PASSED\n"))
	assert.False(t, passed, out)
	assert.Contains(t, out, "has no exercise")
}
