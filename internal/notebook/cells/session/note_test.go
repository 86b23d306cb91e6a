//go:build unix

package session

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

const (
	one, two = "func f() int { return 1 }", "func f() int { return 2 }"
	usesF    = "%%\nprint(f())"
	counter  = "var n int\nfunc next() int { n++; return n }"
)

func TestNotes(t *testing.T) {
	t.Parallel()
	const edited = "cell [1] was edited since it ran, so this cell "
	for name, c := range map[string]struct {
		steps []string
		want  string
	}{
		"an edit": {[]string{"a: " + one, "z: " + usesF, "a", "a: " + two, "z"}, edited + "has its old f."},
		"an edit, through a helper": {
			[]string{"a: " + one, "b: var v = f", "z: %%\nv()", "a b", "a: " + two, "z"}, edited + "has its old f.",
		},
		"an edit that was undone": {[]string{"a: " + one, "z: " + usesF, "a", "a: " + two, "a: " + one, "z"}, ""},
		"an edit of statements":   {[]string{"a: " + one, "z: " + usesF, "a", "a: " + one + "\n" + usesF, "z"}, ""},
		"an edit of unused code":  {[]string{"a: " + one, "z: %%\nprint()", "a", "a: " + two, "z"}, ""},
		"an edit of hidden code": {
			[]string{"a: " + one, "b: " + one, "z: " + usesF, "a b", "a: " + two, "z"}, "",
		},
		"an edit that does not compile": {
			[]string{"a: " + one, "z: " + usesF, "a", "a: func f() int { return }", "a z"},
			"cell [2] did not compile, so this cell has its old f.",
		},
		"an edited import": {
			[]string{`a: import "a/p"`, "z: %%\nprint(p.N)", "a", `a: import "b/p"`, "z"},
			edited + `lacks its import "b/p".`,
		},
		"a new method": {
			[]string{"a: type T int", "z: %%\nprint(T(1))", "a", "a: type T int\nfunc (T) M() {}", "z"},
			edited + "lacks its T.M.",
		},
		"an answer above that has not run": {
			[]string{"a: " + one, "b: " + two, "z: " + usesF, "a z"},
			"the cell with `" + two + "` has not run, so this cell lacks its f.",
		},
		"a local variable with the name of a function": {[]string{"a: " + one, "z: %%\nf := 1\nprint(f)", "z"}, ""},
		"an answer below": {
			[]string{"a: " + one, "z: " + usesF, "b: " + two, "a z b z"},
			"cell [3] below redefines f, which has no effect here.",
		},
		"an initializer with an effect": {
			[]string{"a: " + counter, "b: var v = next()", "z: %%\nprint(n)", "a z"},
			"the cell with `var v = next()` has not run, so this cell lacks its v.",
		},
		"an initializer with another effect": {[]string{"a: " + counter, "b: var v = next()", "z: %%\nprint()", "a z"}, ""},
		"swapped initializers": {
			[]string{
				"a: " + counter + "\nvar v = next()\nvar w = next()", "z: %%\nprint(v)", "a",
				"a: " + counter + "\nvar w = next()\nvar v = next()", "z",
			},
			edited + "initializes its declarations in their old order.",
		},
		"a copy below":             {[]string{"a: " + one, "z: " + usesF, "b: " + one, "a z b z"}, ""},
		"a cell below, yet to run": {[]string{"a: " + one, "z: " + usesF, "b: " + two, "a z"}, ""},
		"a cell below a reset":     {[]string{"a: " + one, "z: " + usesF, "b: %reset\n" + two, "a z b z"}, ""},
	} {
		assert.Equal(t, c.want, newClient(t).play(true, c.steps...), name)
	}
}

func TestWithoutTheNotebookOnlyAFailedEditIsNoted(t *testing.T) {
	t.Parallel()
	assert.Equal(t, "cell [2] did not compile, so this cell has its old f.",
		newClient(t).play(false, "a: "+one, "z: "+usesF, "a", "a: func f() int { return }", "a z"))
	assert.Empty(t, newClient(t).play(false, "a: "+one, "z: "+usesF, "b: "+two, "a z b z"))
}

const exercise = "import \"a/p\"\n\nvar lab struct{ Grade func(int) }\n\nfunc f() int { return p.N }\n\n" +
	"%%\nlab.Grade(f())"

func TestAnswerWithAnotherSignatureIsNamed(t *testing.T) {
	t.Parallel()
	assert.Equal(t, "f is not graded, because the exercise in cell [1] needs `func f() int`.",
		newClient(t).play(true, "a: "+exercise, "b: func f() int64 { return 1 }", "a b"))
}
