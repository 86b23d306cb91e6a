package flood

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// printed returns what is left of the output of run, followed by a verdict.
func printed(t *testing.T, run func(out *os.File) bool) string {
	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	require.NoError(t, err)
	defer out.Close()
	redirect(&out, func() bool { return run(out) })
	fmt.Fprint(out, "verdict")
	text, err := os.ReadFile(out.Name())
	require.NoError(t, err)
	return string(text)
}

func TestOnlyLongOutputIsCut(t *testing.T) {
	r := strings.Repeat
	for text, want := range map[string]string{
		"":                       "",
		"a":                      "a\n",
		"\na\n\nb\n\n":           "\na\n\nb\n\n",
		r("a\n", 100):            r("a\n", 100),
		r("a\n", 99_999) + "z\n": r("a\n", 50) + "[99900 lines omitted]\n" + r("a\n", 49) + "z\n",
		r("a", 1<<20):            r("a", 2000) + " [rest of line omitted]\n",
	} {
		require.Equal(t, want+"verdict", printed(t, func(out *os.File) bool {
			fmt.Fprint(out, text)
			return false
		}))
	}
}

func TestAnEndlessLoopDoesNotHoldUpTheVerdict(t *testing.T) {
	got := printed(t, func(out *os.File) bool {
		t.Cleanup(func() { out.Close() })
		fmt.Fprint(out, strings.Repeat("a\n", 200))
		go func() {
			for err := error(nil); err == nil; {
				_, err = fmt.Fprintln(out, "a")
			}
		}()
		return true
	})
	require.Regexp(t, `^(a\n){50}\[\d+ lines omitted\]\n(a\n){50}verdict$`, got)
}
