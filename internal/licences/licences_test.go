package licences

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/testcache"
)

func TestCollect(t *testing.T) {
	testcache.DependOnCommand()
	testcache.DependOn("engine/internal/teaching/playground")
	testcache.DependOnPackages("./engine/internal/teaching/playground")
	for _, target := range [][]string{
		{"../../engine/internal/teaching/playground/wasm", "GOOS=js", "GOARCH=wasm"},
		{"../../engine/cmd/logbook"},
	} {
		text, err := Collect(t.Context(), append(os.Environ(), target[1:]...), target[0])
		require.NoError(t, err)

		assert.Contains(t, text, "Go: LICENSE\n\nCopyright")
		assert.Equal(t, 1, strings.Count(text, "\ngo.etcd.io/raft/v3 "))
		assert.NotContains(t, text, "gonum.org/v1/plot", "the program does not link it")
	}
}

func TestGoWithoutLicenceFile(t *testing.T) {
	installed, err := runGo(t.Context(), nil, "env", "GOROOT")
	require.NoError(t, err)
	root := t.TempDir()
	for _, name := range []string{"src", "pkg", "go.env"} {
		require.NoError(t, os.Symlink(filepath.Join(installed, name), filepath.Join(root, name)))
	}

	files, err := findForGo(t.Context(), append(os.Environ(), "GOROOT="+root))
	require.NoError(t, err)
	require.NotEmpty(t, files)

	text, err := os.ReadFile(files[0])
	require.NoError(t, err)
	assert.Contains(t, string(text), "The Go Authors")
}
