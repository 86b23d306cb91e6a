//go:build unix

package session

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCachedCellIsLinkedAgainOnlyIfItIsStale(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	edit := func(name, text string) {
		writeFile(t, home+"/app/"+name, text)
		require.NoError(t, os.Chtimes(home+"/app/"+name, time.Unix(1, 0), time.Unix(1, 0)))
	}
	const app = "package app\nimport _ \"embed\"\n//go:embed in.txt\nvar Text string\nconst N = "
	edit("app.go", app+"1")
	edit("in.txt", "a")

	check := func(want string, links bool, flags ...string) {
		t.Helper()
		k := newKernel(t, home)
		const cell = "import \"app\"\nvar v string\nfunc main() { print(app.N, app.Text, v) }"
		assert.Equal(t, want, k.run(cell, flags...))
		if links {
			assert.Contains(t, k.takeLog(), "link")
		} else {
			assert.NotContains(t, k.takeLog(), "link")
		}
	}
	check("1a", true)
	check("1a", false)

	edit("app.go", app+"2")
	check("2a", true)
	edit("in.txt", "b")
	check("2b", true)
	check("2bc", true, "-ldflags=-X main.v=c")

	kept, err := filepath.Glob(home + "/the cache/*/program")
	require.NoError(t, err)
	require.Len(t, kept, 1)
	require.NoError(t, os.Truncate(kept[0], 100_000))
	check("2b", true)
	check("2b", false)
}

func TestCellIsBuiltInItsModuleIfThatMatters(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	k := newKernel(t, home)
	k.config.Cache = home + "/app/cache"
	writeFile(t, home+"/app/internal/secret/secret.go", "package secret")
	assert.Contains(t, k.fail(`import _ "app/internal/secret"`), "internal package")

	writeFile(t, k.config.Dir+"/extra.go", "package main\nconst extra = 5")
	assert.Equal(t, "5", k.run("func main() { print(extra) }"))
}

func TestCellRunsWithoutACache(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	writeFile(t, home+"/the cache", "not a directory")
	assert.Equal(t, "1", newKernel(t, home).run("func main() { print(1) }"))
}
