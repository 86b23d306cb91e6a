package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestOnlyAForeignWorkspaceIsLeft(t *testing.T) {
	script, err := os.ReadFile("../../../../tools/foreign-workspace")
	require.NoError(t, err)

	for _, c := range []struct {
		name, file, text string
		foreign          bool
	}{
		{"no workspace", "notes.txt", "", false},
		{"omits the checkout", "go.work", "use ./other", true},
		{"broken", "go.work", "use ./missing", true},
		{"includes the checkout", "go.work", "use ./other\nuse ./book", false},
		{"in the checkout", "book/go.work", "use ../other", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("GOWORK", "")
			t.Setenv("GOFLAGS", "")
			dir := filepath.Join(t.TempDir(), "courses [2026]")
			require.NoError(t, os.CopyFS(dir, fstest.MapFS{
				c.file:                         {Data: []byte(c.text)},
				"other/go.mod":                 {Data: []byte("module other")},
				"book/go.mod":                  {Data: []byte("module book")},
				"book/tutorials/track/doc.go":  {Data: []byte("package track")},
				"book/tools/foreign-workspace": {Data: script},
			}))
			root := filepath.Join(dir, "book")

			ask := exec.Command("sh", "tools/foreign-workspace")
			ask.Dir = root
			out, err := ask.CombinedOutput()
			require.Empty(t, string(out))
			require.Equal(t, c.foreign, err == nil)

			require.NoError(t, leaveForeignWorkspace(t.Context(), root))
			require.Equal(t, c.foreign, os.Getenv("GOWORK") == "off")
		})
	}
}
