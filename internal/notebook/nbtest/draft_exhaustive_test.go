//go:build exhaustive

package nbtest

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestDraftWritesTheSameTest(t *testing.T) {
	dir := newModule(t)
	const prints, failsVet = "%%\nfmt.Println(1)", "%%\nfmt.Printf(\"%d\\n\", \"one\")"
	writeNotebook(t, dir+"/n.ipynb", ran(prints, "old\n"))
	draft := StartDraft(t.Context(), dir+"/n.ipynb")
	draft.Wait()
	assert.Len(t, draft.accepted, 2, "the compiler and vet have accepted the cell")

	for _, cells := range [][]object{
		{ran(prints, "1\n")},
		{ran(prints, "1\n"), ran(failsVet, "%!d(string=one)\n")},
	} {
		writeNotebook(t, dir+"/n.ipynb", cells...)
		result, err := draft.Write(t.Context())
		require.NoError(t, err)
		assert.True(t, result.Changed)
		assert.False(t, write(t, dir+"/n.ipynb").Changed, "%d cells", len(cells))
	}
}
