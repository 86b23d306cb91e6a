package glob

import (
	"os"
	"path"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestIn(t *testing.T) {
	files := fstest.MapFS{"a/x.go": {}, "a/.#x.go": {}, "[b]/y.go": {}, "z.go": {}}
	parent := t.TempDir()
	for _, name := range []string{"plain", "courses [2026]", "open [", "*", "plai?", `back\slash`} {
		dir := filepath.Join(parent, name)
		require.NoError(t, os.CopyFS(dir, files))

		for pattern, want := range map[string][]string{
			"*.go":       {dir + "/z.go"},
			"a/*.go":     {dir + "/a/.#x.go", dir + "/a/x.go"},
			"*/[^.]*.go": {dir + "/[b]/y.go", dir + "/a/x.go"},
			"missing/*":  nil,
		} {
			got, err := In(dir, pattern)
			require.NoError(t, err)
			require.Equal(t, want, got, pattern)
		}
	}

	_, err := In(parent, "[")
	require.ErrorIs(t, err, path.ErrBadPattern)
}
