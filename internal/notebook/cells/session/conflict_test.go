//go:build unix

package session

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestGraderThatAnAnswerBreaksCanBeForgotten(t *testing.T) {
	t.Parallel()
	k := newKernel(t, t.TempDir())
	k.run("var lab struct{ Grade func(int) }\nfunc f() int { return 1 }\nfunc size() int { return 2 }\n" +
		"%%\nlab.Grade(f() + size())")

	const answer = "func f() int { return 3 }\nfunc size() string { return `` }"
	assert.Contains(t, k.fail(answer), "main (cell [1]). To forget them, run this in a new cell:\n    %rm main\n")
	assert.Len(t, k.Forget("main"), 1)
	assert.Empty(t, k.run(answer))
	assert.Empty(t, k.Forget("main"))
}

func TestHintsForBrokenDeclarationsAbove(t *testing.T) {
	t.Parallel()
	const g, changed = "func g() int { return f() }", "func f() string { return `` }"

	assert.Equal(t, "these declarations above no longer compile: g (cell [2]). "+
		"Correct their cells and run them, or delete those cells.",
		newClient(t).play(true, "a: "+one, "b: "+g, "z: var z int", "a b", "a: "+changed, "a z"))

	k := newClient(t)
	assert.Equal(t, "this cell breaks declarations of other cells: g (cell [2]). "+
		"Make the change in the cells above, or forget them by starting this cell with:\n    %rm g",
		k.play(true, "a: "+one, "b: "+g, "z: "+changed, "a b z"))
	_, err := k.execute(Cell{"z", "%rm g\n" + changed})
	assert.NoError(t, err)
}
