package nbtest

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/notebook/cells"
)

// Each module has a package of one name, which no cell imports.
func TestImportsComeFromTheNotebooksModule(t *testing.T) {
	for _, name := range []string{"a", "b"} {
		t.Run(name, func(t *testing.T) {
			dir := newModule(t)
			writeFile(t, dir+"/"+name+"/orders/orders.go", "package orders\n\nfunc Load() {}\n")
			writeNotebook(t, dir+"/n.ipynb", ran("%%\norders.Load()", ""))
			write(t, dir+"/n.ipynb")
			assert.Contains(t, readFile(t, dir+"/n-test/"+testFile), `"app/`+name+`/orders"`)
		})
	}
}

func TestFixImportsBlamesOnlyTheCode(t *testing.T) {
	given := []cells.Import{{Name: "s", Path: "strings"}, {Path: "os"}}
	got, err := environment{}.fixImports(t.Context(), given, "var _ = s.Cut")
	require.NoError(t, err)
	assert.Equal(t, given[:1], got)

	_, err = environment{}.fixImports(t.Context(), nil, "var")
	assert.ErrorAs(t, err, new(*BuildError))

	_, err = environment{dir: t.TempDir() + "/gone"}.fixImports(t.Context(), nil, "")
	require.Error(t, err)
	assert.NotErrorAs(t, err, new(*BuildError))
}
