package nbtest

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCellThatReportsAnInterruptIsNotInterrupted(t *testing.T) {
	t.Chdir(t.TempDir())
	writeNotebook(t, "n.ipynb",
		ran("%%\nfmt.Fprintln(os.Stderr, child.Wait())", "", stderr("signal: interrupt\n")),
		ran("!echo child: signal: interrupt >&2", "", stderr("child: signal: interrupt\n")),
		ran("!go run ./interrupts-itself", "", stderr("signal: interrupt\nexit status 1\n")),
	)

	n, err := readNotebook("n.ipynb")
	require.NoError(t, err)
	require.Len(t, n.cells, 3)
	for _, c := range n.cells {
		assert.False(t, c.interrupted(), c.text)
	}
}
