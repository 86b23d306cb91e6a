//go:build unix

package session

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/notebook/cells"
)

func TestDraft(t *testing.T) {
	t.Parallel()
	k := newKernel(t, t.TempDir())
	k.run("import \"html/template\"\nfunc f() *os.File { return nil }\nfunc g() {}\nfunc main() {}")

	const text = "import \"text/template\"\n!ls\nfunc g(int) {}\n%%\nb := strings.Builder{}\nb.\nf()"
	line, err := k.WriteDraft(t.Context(), text, 5, 2)
	require.NoError(t, err)
	draft, err := os.ReadFile(k.config.Dir + "/main.go")
	require.NoError(t, err)
	assert.Equal(t, `package main
import "text/template"
import "os"
import "strings"
func f() *os.File { return nil }

func g(int) {}
func main() {
b := strings.Builder{}
b.;
f()
}
`, string(draft))
	assert.Equal(t, "b.;", strings.Split(string(draft), "\n")[line])
}

// The kernel would die of a panic, with the reader's memory.
func FuzzUnfinishedCell(f *testing.F) {
	const cell = "// C\nimport \"C\"\nimport (a \"b\")\nconst (A, B = 1, 2)\nvar x, y int = 1, 2\n" +
		"type T[K any] struct{}\nfunc (t *T[K]) M() {}\n!ls \\\n%%\n+x.\n"
	for i := range cell {
		f.Add(cell[:i])
		f.Add(cell[i:])
	}

	f.Fuzz(func(t *testing.T, text string) {
		s := New(Config{Dir: t.TempDir()})
		source := cells.Split(text)
		if _, err := source.Parse(); err != nil {
			assert.Error(t, explainRefusal(source, false, err))
		}

		ctx, cancel := context.WithCancel(t.Context())
		cancel() // leaves out goimports
		last := len(source.Lines) - 1
		_, err := s.WriteDraft(ctx, text, last, len(source.Lines[last]))
		assert.NoError(t, err)

		// Notes and hints read the cell as it is on the screen.
		newClient(t).play(true, "a: "+text, "y: %%\nprint(x)", "z: var z int", "y z")
	})
}
