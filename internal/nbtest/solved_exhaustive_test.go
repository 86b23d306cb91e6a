//go:build exhaustive

package nbtest

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestEachUnsolvedExerciseIsListed(t *testing.T) {
	const local = "%%%%\nwant := %d\nlab.Grade(func() error { return check(func(int) int { return 1 }, want) })"
	imports := enterModuleWithLab(t)
	passed, exercises, out := solve(t,
		unrun(imports+checker+"\n"+stub+"\nfunc grade(err error) { lab.Grade(func() error { return err }) }"),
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
