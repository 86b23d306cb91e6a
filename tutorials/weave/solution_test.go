package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/notebook/cells"
)

const (
	invitation = "Without Jupyter, run `make learn N=90`, and edit `mine/exercises/90/exercise.go`.\n\n"
	task       = "## Exercise: a half\n\nHalve `n`.\n\n"
	stubCell   = "```go\nimport \"logbook/engine/lab\"\n\n" +
		"func half(n int) int {\n\tpanic(lab.YourTurn(\"write half\"))\n}\n\n" +
		"%%\n\tlab.Grade(func() error { return check(half) })\n```\n\n"
)

func TestSolutionThatCannotBePastedIsRefused(t *testing.T) {
	for answer, want := range map[string]string{
		"func halfAnswer(n int) int { return n }":            "no cell has a function halfAnswer",
		"func half(n int) int { return n }\nfunc TestA() {}": "no cell has a function TestA",
		"func half(n int) (m int) { return n }":              "the stub's signature: func half(n int) int",
		"func half(n int) int { return bits.Len(1) }":        `exactly these imports: "import (\n\"math/bits\"`,
		"import \"os\"\nfunc half(n int) int { return n }":   `exactly these imports: ""`,
	} {
		o := project(t, "# 90\n\n"+task+invitation+stubCell+"```go answer\n"+answer+"\n```\n")
		assert.ErrorContains(t, o.processLesson("90-test"), want)
	}

	o := project(t, "# 90\n\n"+stubCell+"```go answer\nfunc half(n int) int { return n }\n```\n")
	assert.ErrorContains(t, o.processLesson("90-test"), strings.TrimSpace(invitation))

	vague := strings.Replace(task, "`n`", "it", 1)
	o = project(t, "# 90\n\n"+vague+invitation+stubCell+"```go answer\nfunc half(n int) int { return n }\n```\n")
	assert.ErrorContains(t, o.processLesson("90-test"), "what the parameter `n` means")
}

// The stage "notebooks" of CI also runs these cells, with weave -paste.
func TestEverySolutionFitsInPlaceOfItsStub(t *testing.T) {
	for _, l := range allLessons(t) {
		solutions, err := l.solutions()
		require.NoError(t, err)

		graded := 0
		for _, c := range l.cells() {
			if c.grades() {
				graded++
			}
		}
		require.Len(t, solutions, graded, l.name)

		for _, s := range solutions {
			c, _, _ := l.findFunction(s.functions[0].Keys[0])
			pasted := s.pasteInto(l, c.text)
			assert.Contains(t, pasted, s.text, l.name)
			assert.NotContains(t, pasted, "YourTurn", l.name)

			_, err := cells.Split(pasted).Parse()
			assert.NoError(t, err, l.name)
		}
	}
}
