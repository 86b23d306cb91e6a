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

func TestFindLeftOut(t *testing.T) {
	enterNewModule(t)
	for _, dir := range []string{"sub", "m", "m/sub", "m/n", "m/testdata", "m/_drafts", "m/vendor"} {
		writeNotebook(t, dir+"/a.ipynb", unrun("!true"))
	}
	writeNotebook(t, "m/empty.ipynb")
	writeFile(t, "m/go.mod", "")
	writeFile(t, "m/n/go.mod", "")

	for pattern, want := range map[string][]LeftOut{
		".":     nil,
		"m/...": {{"m/n/a.ipynb", "m/n"}, {"m/testdata/a.ipynb", ""}},
		"./...": {{"m/a.ipynb", "m"}, {"m/n/a.ipynb", "m/n"}, {"m/sub/a.ipynb", "m"}, {"m/testdata/a.ipynb", ""}},
	} {
		got, err := FindLeftOut(pattern)
		require.NoError(t, err)
		assert.Equal(t, want, got, pattern)
	}
}
