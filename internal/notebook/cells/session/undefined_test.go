//go:build unix

package session

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestHintNamesTheCellThatDeclaresAName(t *testing.T) {
	t.Parallel()
	const long = "import \"a/p\"\n\nfunc f() int {\n\treturn 1\n}"
	for want, steps := range map[string][]string{
		"f is declared above, in the cell with `func f() int`, which has not run.": {"a: " + long, "z: " + usesF, "z"},
		"f is declared below, in the cell with `func f() int`, and":                {"z: " + usesF, "a: " + long, "z"},
		"f is declared below, in cell [1], and":                                    {"z: " + usesF, "a: " + one, "a z"},
		"f is declared in cell [1], which did not compile.":                        {"a: func f() int {}", "z: " + usesF, "a z"},
		"f is declared in cell [1], which was edited":                              {"a: var v int", "z: " + usesF, "a", "a: " + one, "z"},
		"a is declared in cell [1], but a later cell has removed it, or has redefined one of a, e,": {
			"a: func f() (int, int) { return 1, 2 }\nvar a, e = f()", "b: var b, e = f()", "z: %%\nprint(a)", "a b z",
		},
		"f is declared in cell [1], but a later %rm or %reset has removed it.": {"a: " + one, "z: %rm f\n" + usesF, "a z"},
		"T.M is declared below, in cell [2]":                                   {"a: type T int", "z: %%\nT(1).M()", "b: func (T) M() {}", "a b z"},
		"q is declared above, in the cell with `import q \"a/p\"`":             {`a: import q "a/p"`, "z: %%\nprint(q.N)", "z"},
		"no cell declares f.": {"a: " + one, "z: " + usesF, "a", "a: ", "z"},
		"cell [1] was edited since it ran, so this cell has its old f.": {"a: " + one, "z: %%\nf(1)", "a", "a: func f(int) {}", "z"},
	} {
		got := newClient(t).play(true, steps...)
		assert.True(t, strings.HasPrefix(got, want), "%q: %s", steps, got)
	}
}
