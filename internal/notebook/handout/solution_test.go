package handout

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// withExercise writes a notebook with one correctly tagged exercise, and more cells.
func withExercise(t *testing.T, cells ...object) {
	first := []object{code(stubCode), code(solutionCode, "solution")}
	enter(t, map[string]string{"ex.ipynb": book(append(first, cells...)...)})
}

func TestSpellingsOfTheTag(t *testing.T) {
	for _, tag := range []string{"Solution", "SOLUTION", " solution\u00a0", "hidden", "Hidden"} {
		withExercise(t, code("SECRET", "other", tag))
		_, err := Write(t.Context(), "ex.ipynb", "out.ipynb")
		require.NoError(t, err, tag)
		assert.NotContains(t, read(t, "out.ipynb"), "SECRET", tag)
	}

	for _, tag := range []string{
		"solutions", "soluton", "Soultion", "slotion", "solution,hide", "hide_soluton", "solution-2",
		"#solution", `"solution"`, "solución", "answer", "soln", "hiden", "hidden-test",
	} {
		withExercise(t, code("SECRET", tag))
		requireRefusal(t, "ex.ipynb", "out.ipynb", `ex.ipynb: cell 3 ("SECRET") has the tag`)
	}

	for _, tag := range []string{"raises-exception", "skip-execution", "exercise", "console", "section", "hide-input"} {
		withExercise(t, code("x", tag))
		_, err := Write(t.Context(), "ex.ipynb", "out.ipynb")
		require.NoError(t, err, tag)
		assert.Contains(t, read(t, "out.ipynb"), tag)
	}
}

func TestUntaggedSolutions(t *testing.T) {
	const method = "func (l *Log[T]) Read() {\n\tpanic(lab.YourTurn(\"read\"))\n}\n"
	marked := func(metadata object) object {
		return object{"cell_type": "code", "source": "x", "metadata": metadata}
	}

	for name, c := range map[string]struct {
		cells []object
		want  string // empty if the notebook is accepted
	}{
		"function": {[]object{code("// Two.\n" + solutionCode)}, "replaces the stub of double"},
		"method":   {[]object{code(method), code("func (Log[T]) Read() {}")}, "stub of Log.Read"},
		"variable": {[]object{code("var f = func() { lab.YourTurn(``) }"), code("var f = g")}, "stub of f"},
		"nbgrader": {[]object{marked(object{"nbgrader": object{"solution": true}})}, "another tool"},
		"metadata": {[]object{marked(object{"solution": true})}, "another tool"},
		"comment":  {[]object{code("f()\n\t// BEGIN SOLUTION\n")}, "another tool"},
		"fold":     {[]object{prose("<details><summary><b>Solution</b></summary>")}, "folded solution"},

		"stub commented out":   {[]object{code("func double(n int) int {\n// panic(lab.YourTurn(``))\nreturn n+n }")}, "stub of double"},
		"after a syntax error": {[]object{code("func broken( {\nfunc double(n int) int { return n+n }")}, "stub of double"},
		"after the panic":      {[]object{code("func double(n int) int {\npanic(lab.YourTurn(``))\nreturn SECRET\n}")}, "has the solution"},
		"in a comment":         {[]object{code("func double(n int) int {\n// return SECRET\npanic(lab.YourTurn(``))\n}")}, "has the solution"},
		"below the stub":       {[]object{code(stubCode + "\n/*" + solutionCode + "*/")}, "has the solution"},
		"in prose":             {[]object{prose("```go\n" + solutionCode + "\n```")}, "has the solution"},
		"solution's helper":    {[]object{code("func twice() {}"), code("func double() { twice() }", "solution")}, "only the solution"},
		"tagged stub":          {[]object{code(method, "solution"), code("func (Log[T]) Read() {}")}, "has the stub of Log.Read"},
		"tagged check":         {[]object{code("%%\nlab.Grade(func() error { double(1); return nil })", "solution")}, "only in a cell"},
		"check without a stub": {[]object{code("func f() error { return nil }\n%%\nlab.Grade(f)")}, "uses no stub"},
		"hidden tests":         {[]object{code("// BEGIN HIDDEN TESTS\nf()\n// END HIDDEN TESTS")}, "another tool"},
		"mark scheme":          {[]object{prose("=== BEGIN MARK SCHEME ===")}, "another tool"},
		"line of a solution":   {[]object{code("x := 2 // SOLUTION")}, "another tool"},
		"otter's test":         {[]object{code("// HIDDEN\nf()")}, "another tool"},
		"block": {
			[]object{code("# BEGIN SOLUTION", "solution"), prose("Shift."), code("# END SOLUTION", "solution")},
			`cell 4 ("Shift.") is in the block that cell 3 begins`,
		},

		"after a block":        {[]object{code("// BEGIN SOLUTION\n// END SOLUTION", "solution"), prose("Begin tests.")}, ""},
		"helper in the task":   {[]object{prose("Use twice."), code("func twice() {}"), code("func double() { twice() }", "solution")}, ""},
		"folded hint":          {[]object{prose("<details><summary>Hint</summary>The solution is short.")}, ""},
		"stub repeated":        {[]object{code(stubCode)}, ""},
		"another type":         {[]object{code(method), code("func (f File) Read() {}")}, ""},
		"helper beside a stub": {[]object{code("func h() {}\n" + method), code("func h() { g() }")}, ""},
		"stub in main":         {[]object{code("func h() {}\n%%\nlab.YourTurn(``)"), code("func h() {}")}, ""},
		"local variable":       {[]object{code("%%\nvar double = 2")}, ""},
		"signature in prose":   {[]object{prose("func double(n int) int")}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			withExercise(t, c.cells...)
			if c.want != "" {
				requireRefusal(t, "ex.ipynb", "out.ipynb", c.want)
				return
			}
			_, err := Write(t.Context(), "ex.ipynb", "out.ipynb")
			require.NoError(t, err)
		})
	}
}
