//go:build exhaustive

package nbtest

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The notebooks in testdata store what the kernel printed, or that the cell failed. Their tests must agree, without being told
// which cells fail.
func TestCellsBehaveAsInTheKernel(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/*.ipynb")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			n, err := readNotebook(file)
			require.NoError(t, err)
			text := readFile(t, file)
			dir := newModule(t)
			writeFile(t, dir+"/"+n.name, strings.ReplaceAll(text, `"output_type": "error"`, `"output_type": "display_data"`))
			write(t, dir+"/"+n.name)
			_, out := goTest(dir, "./...")
			assert.NotContains(t, out, "differs from the notebook")
			assert.NotContains(t, out, "--- SKIP")
			for _, c := range n.cells {
				where := fmt.Sprintf("%s, cell %d ", n.name, c.number)
				if c.stored.Failed {
					assert.Contains(t, out, where+"failed")
					continue
				}
				assert.NotContains(t, out, where+"failed")
				if c.stored.Stdout != "" {
					assert.Contains(t, out, where+"printed")
				}
			}
		})
	}
}
