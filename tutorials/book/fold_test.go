package main

import (
	"fmt"
	"strings"
	"testing"

	"logbook/internal/notebook/ipynb"

	"github.com/stretchr/testify/assert"
)

func TestFoldAnswers(t *testing.T) {
	const (
		predict = "**Predict:** how many?"
		explain = "<details>\n<summary>Explanation</summary>\n\nThree.\n\n</details>"
		run     = "%%\nrun()"
		test    = "%test\nfunc TestThree(t *testing.T) {}"
	)
	for _, tt := range []struct {
		name        string
		cells, want []string // a code cell starts with %, and is shown as its tags
	}{
		{"no prediction", []string{"## A", run, test}, []string{"## A", "<nil>", "<nil>"}},
		{
			"every output before the explanation, and the test",
			[]string{predict, run, "And then:", run, explain, run, test},
			[]string{predict, "[hide-output]", "And then:", "[hide-output]", explain, "<nil>", "[hide-cell]"},
		},
		{
			"a prediction right after an explanation",
			[]string{predict, run, explain + predict, run},
			[]string{predict, "[hide-output]", explain + predict, "[hide-output]"},
		},
		{"a prediction ends with its section", []string{predict, run, "## B", run, test}, []string{predict, "[hide-output]", "## B", "<nil>", "<nil>"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var cells []ipynb.Cell
			for i, source := range tt.cells {
				cell := ipynb.Cell{Type: "markdown", ID: fmt.Sprint(i), Metadata: map[string]any{}, Source: ipynb.Text(source)}
				if strings.HasPrefix(source, "%") {
					cell.Type = "code"
				}
				cells = append(cells, cell)
			}
			foldAnswers(cells)
			var got []string
			for _, cell := range cells {
				if cell.Type == "code" {
					got = append(got, fmt.Sprint(cell.Metadata["tags"]))
				} else {
					got = append(got, string(cell.Source))
				}
			}
			assert.Equal(t, tt.want, got)
		})
	}
}
