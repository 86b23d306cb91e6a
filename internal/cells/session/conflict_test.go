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
