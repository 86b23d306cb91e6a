package ipynb

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestEdited(t *testing.T) {
	generated, err := ClearOutputs(
		[]byte(`{"cells": [{"cell_type": "code", "source": ["a\n", "b"], "execution_count": 3, "outputs": [{"text": "spoiler"}]}]}`), true)
	require.NoError(t, err)
	assert.NotContains(t, string(generated), "spoiler")
	assert.Contains(t, string(generated), `"execution_count": null`)
	for name, c := range map[string]struct {
		change func(*Notebook)
		edited bool
	}{
		"saved":                {func(*Notebook) {}, false},
		"executed":             {func(n *Notebook) { n.Cells[0].Outputs = []Output{{Type: "stream", Text: "42"}} }, false},
		"source as one string": {func(n *Notebook) { _ = n.Cells[0].UnmarshalJSON([]byte(`{"source": "a\nb"}`)) }, false},
		"empty cell appended":  {func(n *Notebook) { n.Cells = append(n.Cells, Cell{}) }, false},
		"answered":             {func(n *Notebook) { n.Cells[0].Source = "a\nc" }, true},
		"note appended":        {func(n *Notebook) { n.Cells = append(n.Cells, Cell{Source: "note"}) }, true},
		"cell removed":         {func(n *Notebook) { n.Cells = nil }, true},
	} {
		n, err := Parse(generated)
		require.NoError(t, err)
		c.change(n)
		saved, err := n.Encode()
		require.NoError(t, err)
		assert.Equal(t, c.edited, Edited(saved), name)
		assert.Equal(t, !c.edited, SameCells(generated, saved), name)
	}
	assert.True(t, Edited([]byte(`{"cells": []}`)), "no digest")
	assert.True(t, Edited(generated[:20]), "truncated")
}
