package main

import (
	"strings"
	"testing"

	"logbook/internal/notebook/ipynb"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const unsolvedLesson = "# 90\n\n```go\nfunc mine() {}\n```\n\n```go answer\nfunc mine() { print() }\n```\n\n" +
	"```go\n%%\n\ttry(mine)\n\ttry(undermine)\n```\n\n```output\nNOT STARTED\nDAMAGE after …\n```\n\n"

func TestSolvedOutput(t *testing.T) {
	const head, tail = unsolvedLesson + "<!-- solved -->\n", "\nThe end.\n"
	o := project(t, head+tail)
	store := func(outputs ...ipynb.Output) error {
		l, err := readLesson(o.root, "90-test")
		require.NoError(t, err)
		n := &ipynb.Notebook{}
		require.NoError(t, l.appendSolved(n))
		require.Len(t, n.Cells, 2)
		assert.EqualValues(t, "func mine() { print() }", n.Cells[0].Source)
		assert.EqualValues(t, "%%\n\ttry(mine)\n\ttry(undermine)", n.Cells[1].Source)

		_, err = o.writeSolved(l, map[string]ipynb.Cell{n.Cells[1].ID: {Outputs: outputs}})
		return err
	}
	printed := func(verdict ipynb.Text) ipynb.Output {
		return ipynb.Output{Type: "stream", Text: verdict + "\nDAMAGE after 3ms\n"}
	}

	require.NoError(t, store(printed("OK: 1")))
	require.NoError(t, store(printed("OK: 1")))
	require.ErrorContains(t, store(printed("OK: 2")), "-run -accept 90-test")

	o.accept = true
	require.NoError(t, store(printed("OK: 2")))
	require.ErrorContains(t, store(printed("NOT STARTED")), "prints nothing new")
	require.ErrorContains(t, store(printed("OK: 3"), ipynb.Output{Type: "error"}), "fails")
	folded := solvedBegin + "\n\n```text\nOK: 2\n```\n\n</details>\n\n" + solvedEnd + "\n"
	assert.Equal(t, head+folded+tail, read(t, o, sourceFile("90-test")))

	require.NoError(t, o.processLesson("90-test"))
	test := read(t, o, "tutorials/90-test/lesson_test.go")
	assert.Contains(t, test, "try(mineAnswer)")
	assert.Contains(t, test, `Want: "OK: 2"`)
	assert.Contains(t, read(t, o, o.notebookFile("90-test")), "OK: 2", "the book is built from the notebook")
}

func TestBadSolvedDirectives(t *testing.T) {
	for want, text := range map[string]string{
		"takes no arguments": "<!-- solved mine -->\n",
		"uses no function":   "```go\n%%\n\ttry(undermine)\n```\n\n<!-- solved -->\n",
		solvedEnd:            "<!-- solved -->\n" + solvedBegin,
	} {
		assert.ErrorContains(t, project(t, unsolvedLesson+text).processLesson("90-test"), want)
	}
}

func TestEngineCellsShowTheSolutionSucceed(t *testing.T) {
	for _, l := range allLessons(t) {
		solved, err := l.solvedCells()
		require.NoError(t, err)
		outputs := map[int]string{}
		for _, s := range solved {
			outputs[s.run] = s.want
			assert.NotRegexp(t, `NOT STARTED|DAMAGE|REJECTED|STOPPED|LOST|STUCK`, s.want, "%s:%d", l.file, s.line)
		}

		for i, c := range l.cells() {
			if strings.Contains(c.want, "then run this cell again") {
				assert.NotEmpty(t, outputs[i], "%s:%d: add a solved directive below this cell", l.file, c.line)
			}
		}
	}
}
