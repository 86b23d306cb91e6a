package nbtest

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var listedExercise = regexp.MustCompile(`(?m)^ +(passed|failing|not started) +(cell \d+):`)

// solve runs a notebook's solved test, and returns whether it passed and the exercises it lists.
func solve(t *testing.T, dir string, cells ...object) (passed bool, exercises []string, out string) {
	t.Helper()
	writeNotebook(t, dir+"/n.ipynb", cells...)
	_, err := WriteKind(t.Context(), dir+"/n.ipynb", Solved)
	require.NoError(t, err)

	_, out = goTest(dir, "./n-test")
	for _, match := range listedExercise.FindAllStringSubmatch(out, -1) {
		exercises = append(exercises, match[2]+" "+match[1])
	}
	return strings.Contains(out, "\nok "), exercises, out
}

func TestASolvedTestStaysSolved(t *testing.T) {
	enterNewModule(t)
	writeNotebook(t, "n.ipynb", ran("!echo a", "a\n"))
	write(t, "n.ipynb")
	_, err := CheckKind("n.ipynb", Solved)
	require.ErrorContains(t, err, "notebook test --solved n.ipynb")

	_, err = WriteKind(t.Context(), "n.ipynb", Solved)
	require.NoError(t, err)
	writeNotebook(t, "n.ipynb", ran("!echo a", "other\n"))
	_, err = Check("n.ipynb")
	require.NoError(t, err, "outputs do not count")
	assert.False(t, write(t, "n.ipynb").Changed)

	writeNotebook(t, "n.ipynb", unrun("!echo b"))
	_, err = Check("n.ipynb")
	require.ErrorContains(t, err, "has changed since its test in n-test was generated; run: ")
	write(t, "n.ipynb")
	assert.Contains(t, readFile(t, "n-test/"+testFile), solvedTest)

	_, err = WriteKind(t.Context(), "n.ipynb", Outputs)
	require.NoError(t, err)
	assert.NotContains(t, readFile(t, "n-test/"+testFile), solvedTest)
}
