package nbtest

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestStoppedDraftLeavesNothing(t *testing.T) {
	enterNewModule(t)
	require.NoError(t, os.Mkdir("notes", 0o755))
	writeNotebook(t, "notes/n.ipynb", ran("%%\nfmt.Println(1)", "1\n"))
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)

	StartDraft(t.Context(), "notes/n.ipynb").Stop()

	assert.NoDirExists(t, "notes/n-test")
	assert.Empty(t, leftIn(t, temporary))
}
