package nbtest

import (
	"strings"
	"testing"

	"logbook/internal/notebook/cells"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPlanRerun(t *testing.T) {
	enterNewModule(t)
	const declare = cells.DeclareOnly + "\n\n"
	interrupt := stderr("signal: interrupt\n")
	cases := []struct {
		cell       object
		code, skip string
	}{
		{ran("%%\nprint()", ""), "%%\nprint()", ""},
		{ran("%%\nprint()", "", object{"output_type": "error"}), "%%\nprint()", ""},
		{ran("%%\n(", ""), "%%\n(", ""},
		{ran("%%bash\nls", ""), "%%bash\nls", ""},
		{ran("!*go get example.org/m@v1.0.0\n%goworkfix", ""), "!*go get example.org/m@v1.0.0\n%goworkfix", ""},
		{ran("!go test \\\n./...\n%with_inputs\n!read a\n!ls\n%%\nprint()", ""), "\n\n\n\n!ls\n%%\nprint()", ""},

		{tagged("skip-execution", ran("%env A=b\nvar a int", "")), "", "skip-execution"},
		{tagged("skip-test", ran("%%writefile f\ntext", "")), "", "marked"},
		{tagged("skip-test", ran("!*go get example.org/m", "")), "", "marked"},
		{tagged("skip-test", ran("var b int\n!ls\n%cd ..\n%% -x\nprint()", "")), "%cd ..\n" + declare + "var b int", "marked"},
		{ran("%%\nprint() // test: skip", ""), "", "marked"},
		{ran("!sleep 3600", "", interrupt), "", "interrupted"},
		{ran("%%sh\ngo test ./...", ""), "", "would start a test"},
		{ran("!*go mod tidy\n!go test ./...", ""), "!*go mod tidy", "would start a test"},
		{ran("%widgets", ""), "", "needs a browser"},
		{ran("!ls\nfunc ask() { fmt.Scan() }\n%%\nask()", ""), "!ls\n" + declare + "\nfunc ask() { fmt.Scan() }", "keyboard"},
		{ran("%test\nfunc TestA(*testing.T) { ask() }", ""), declare + "\nfunc TestA(*testing.T) { ask() }", "keyboard"},
	}
	cells := []object{markdown("# Title"), unrun(" ")}
	for _, c := range cases {
		cells = append(cells, c.cell)
	}
	writeNotebook(t, "n.ipynb", cells...)

	runs, err := PlanRerun(t.Context(), "n.ipynb")
	require.NoError(t, err)
	require.Len(t, runs, len(cases))
	for i, c := range cases {
		assert.Equal(t, i+1, runs[i].Number)
		assert.Equal(t, c.code, runs[i].Code, c.cell)
		assert.True(t, (c.skip == "") == (runs[i].Skip == "") && strings.Contains(runs[i].Skip, c.skip),
			"%v: %s", c.cell, runs[i].Skip)
	}

	writeNotebook(t, "n.ipynb", ran("%%\nfor {}", "", interrupt, object{"output_type": "error"}))
	_, err = PlanRerun(t.Context(), "n.ipynb")
	assert.ErrorContains(t, err, "cell 1: it was interrupted")
}
