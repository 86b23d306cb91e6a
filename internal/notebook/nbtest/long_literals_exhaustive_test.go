//go:build exhaustive

package nbtest

import (
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// All that is allocated bounds what is in use at once. The smaller run has the fixed costs.
func TestMemoryGrowsWithTheNotebook(t *testing.T) {
	enterNewModule(t)
	allocated := func(size int) int {
		var pieces []object
		for range size >> 12 {
			pieces = append(pieces, stdout(strings.Repeat(strings.Repeat("x", 63)+"\n", 64)))
		}
		writeNotebook(t, "n.ipynb", ran("!true", "", pieces...))
		require.NoError(t, os.RemoveAll("n-test"))

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		write(t, "n.ipynb")
		runtime.ReadMemStats(&after)
		return int(after.TotalAlloc - before.TotalAlloc)
	}

	const size = 2 << 20
	fixed := allocated(0)
	assert.Less(t, allocated(size)-fixed, 20*size)
}

func TestLongLiteralsGiveTheSameFile(t *testing.T) {
	for _, part := range []string{"a", "a\n", "`\n", "é\r\n", "\n//go:generate x"} {
		text := strings.Repeat(part, minLongLiteral)
		code := func(literal string) string {
			return "var c = cell{\nnumber: 1,\nstdout: " + literal + ",\nanyOrder: true,\n}\n"
		}
		want, err := goFile("", code(Quote(text)))
		require.NoError(t, err)

		var literals longLiterals
		marked, err := goFile("", code(literals.quote(text)))
		require.NoError(t, err)
		assert.Less(t, len(marked), 200)
		assert.True(t, string(want) == string(literals.expand(marked)), "%q", part)
	}
}
