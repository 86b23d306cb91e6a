package track

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func writeFile(t *testing.T, file, text string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
}

func TestImportsFollowTheModulePath(t *testing.T) {
	files := map[string]string{
		"log/log.go":         `import ("NEW/mine/frames"; "example.com/game/engine") // my answer`,
		"log/log_test.go":    `import "NEW/tutorials/track/judge"`,
		"kept/02/log.go.txt": `import "NEW/engine/vfs"`,
		"Untitled.ipynb":     `{"cells": [{"source": "import \"NEW/engine\""}]}`,
		"old/1/log.go.txt":   `import "OLD/engine"`,
		"app/go.mod":         `module app`,
		"app/main.go":        `import "OLD/engine"`,
	}
	for from, to := range map[string]string{
		originalModule:    "example.org/a/logbook",
		"example.org/b/c": "example.org/b/c/d",
		"example.org/e":   originalModule,
	} {
		dir := t.TempDir()
		before := strings.NewReplacer("OLD", from, "NEW", from)
		after := strings.NewReplacer("OLD", from, "NEW", to)
		writeFile(t, filepath.Join(dir, "go.mod"), "module "+to+"\r\n")
		for name, text := range files {
			writeFile(t, filepath.Join(dir, mine, name), before.Replace(text))
		}

		for range 2 {
			_, err := Start(dir)
			require.NoError(t, err)
		}

		for name, text := range files {
			assert.Equal(t, after.Replace(text), readFile(t, dir, mine, name))
		}
		saved, err := fs.Glob(os.DirFS(filepath.Join(dir, mine)), "old/*/log/log.go.txt")
		require.NoError(t, err)
		require.Len(t, saved, 1)
		assert.Equal(t, before.Replace(files["log/log.go"]), readFile(t, dir, mine, saved[0]))
	}
}
