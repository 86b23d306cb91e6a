package nbtest

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/notebook/ipynb"
)

func TestALargeNotebookIsRefused(t *testing.T) {
	enterNewModule(t)
	writeNotebook(t, "n.ipynb", unrun("!true"))
	require.NoError(t, os.Truncate("n.ipynb", ipynb.MaxSize+1))

	_, err := Write(t.Context(), "n.ipynb")
	assert.ErrorContains(t, err, "may have 100 MiB")
	_, err = Check("n.ipynb")
	assert.ErrorContains(t, err, "may have 100 MiB")
}
