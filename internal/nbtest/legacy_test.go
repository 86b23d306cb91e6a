package nbtest

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Release 1.4 computed these digests.
func TestLegacyDigest(t *testing.T) {
	for file, want := range map[string]string{
		"testdata/declarations.ipynb": "5ad2016f24305fd8",
		"testdata/processes.ipynb":    "b6215800e8e3ba71",
		"testdata/tests.ipynb":        "57cd6d5412e93f82",
	} {
		n, err := readNotebook(file)
		require.NoError(t, err)
		assert.Equal(t, want, legacyDigest(n), file)
	}
}
