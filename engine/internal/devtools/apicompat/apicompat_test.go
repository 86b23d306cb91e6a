package apicompat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCheckList(t *testing.T) {
	const list, gone, unlisted = "a\nc\n", "no longer exist.*\n\tc\nrestore", "lacks:\n\tb\n.*-update"

	for _, c := range []struct {
		name, existing, documented string
		update                     bool
		wantErr, wantList          string
	}{
		{"unchanged", "a c", "a c", false, "", list},
		{"undocumented addition", "a b c", "a c", true, "", list},
		{"paragraph deleted", "a c", "a", true, "", list},
		{"name deleted", "a", "a c", false, gone, list},
		{"name and paragraph deleted", "a", "a", false, gone, list},
		{"update keeps a deleted name", "a b", "a b", true, gone, "a\nb\nc\n"},
		{"newly documented", "a b c", "a b b c", false, unlisted, list},
		{"update adds", "a b c", "b c b", true, "", "a\nb\nc\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "list.txt")
			require.NoError(t, os.WriteFile(path, []byte(list), 0o600))
			exists := func(name string) bool { return slices.Contains(strings.Fields(c.existing), name) }

			err := checkList(path, exists, strings.Fields(c.documented), c.update)
			if c.wantErr == "" {
				require.NoError(t, err)
			} else {
				require.Error(t, err)
				require.Regexp(t, c.wantErr, err.Error())
			}

			got, err := os.ReadFile(path)
			require.NoError(t, err)
			require.Equal(t, c.wantList, string(got))
		})
	}
}
