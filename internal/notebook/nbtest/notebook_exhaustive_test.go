//go:build exhaustive

package nbtest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// JupyterLab saved this notebook after each cell was interrupted. Each would run for an hour.
func TestCellInterruptedInJupyterLabDoesNotRun(t *testing.T) {
	saved := readFile(t, "testdata/interrupted/n.ipynb")
	dir := newModule(t)
	writeFile(t, dir+"/n.ipynb", saved)

	notes := strings.Join(write(t, dir+"/n.ipynb").Notes, "\n")
	require.Equal(t, 3, strings.Count(notes, "fails its test: it was interrupted"), notes)
	require.Equal(t, 5, strings.Count(notes, "its shell command was interrupted"), notes)

	verdicts, out := goTest(dir, "-timeout=2m", "./...")
	require.Equal(t, map[string]string{
		"TestCell1": "FAIL", "TestCell2": "FAIL", "TestCell3": "FAIL", "TestCell4": "SKIP",
		"TestCell5": "SKIP", "TestCell6": "SKIP", "TestCell7": "SKIP", "TestCell8": "SKIP",
	}, verdicts, out)
}
