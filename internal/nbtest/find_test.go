package nbtest

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFind(t *testing.T) {
	enterNewModule(t)
	for _, name := range []string{"a.ipynb", "sub/b.ipynb", ".ipynb_checkpoints/a.ipynb", "vendor/c.ipynb", "m/go.mod", "m/d.ipynb"} {
		writeFile(t, name, "")
	}
	for pattern, want := range map[string][]string{
		".":       {"a.ipynb"},
		"./...":   {"a.ipynb", "sub/b.ipynb"},
		"sub/":    {"sub/b.ipynb"},
		"m/...":   {"m/d.ipynb"},
		"a.ipynb": {"a.ipynb"},
	} {
		got, err := Find(pattern)
		require.NoError(t, err)
		assert.Equal(t, want, got, pattern)
	}
}
