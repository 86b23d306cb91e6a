package ipynb

import (
	"encoding/json"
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
		change func(*notebook)
		edited bool
	}{
		"saved":                {func(*notebook) {}, false},
		"executed":             {func(n *notebook) { n.Cells[0]["outputs"] = []any{"42"} }, false},
		"source as one string": {func(n *notebook) { n.Cells[0]["source"] = "a\nb" }, false},
		"empty cell appended":  {func(n *notebook) { n.Cells = append(n.Cells, map[string]any{"source": []any{}}) }, false},
		"answered":             {func(n *notebook) { n.Cells[0]["source"] = "a\nc" }, true},
		"note appended":        {func(n *notebook) { n.Cells = append(n.Cells, map[string]any{"source": "note"}) }, true},
		"cell removed":         {func(n *notebook) { n.Cells = nil }, true},
	} {
		var n notebook
		require.NoError(t, json.Unmarshal(generated, &n))
		c.change(&n)
		saved, err := json.Marshal(n)
		require.NoError(t, err)
		assert.Equal(t, c.edited, Edited(saved), name)
		assert.Equal(t, !c.edited, SameCells(generated, saved), name)
	}
	assert.True(t, Edited([]byte(`{"cells": []}`)), "no digest")
	assert.True(t, Edited(generated[:20]), "truncated")
}
