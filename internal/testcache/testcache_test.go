package testcache_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/testcache"
)

const guardTest = `package testcache

import (
	"os/exec"
	"testing"
)

func TestGuard(t *testing.T) {
	DependOnCheckout()
	if err := exec.Command("grep", "-qx", "kept", "../engine/record/rule").Run(); err != nil {
		t.Fatal("the rule is broken")
	}
}
`

// A result comes from the cache only until a file changes that a subprocess of the test has read.
func TestChangeOutdatesResult(t *testing.T) {
	testcache.DependOnCheckout()
	source, err := os.ReadFile("testcache.go")
	require.NoError(t, err)
	root := t.TempDir()
	write := func(name, text string, modified time.Time) {
		name = filepath.Join(root, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
		require.NoError(t, os.Chtimes(name, modified, modified))
	}
	goTest := func() string {
		cmd := exec.Command("go", "test", "-vet=off", "./guard")
		cmd.Dir, cmd.Env = root, append(os.Environ(), "GOFLAGS=", "GOWORK=off")
		out, _ := cmd.CombinedOutput()
		return string(out)
	}
	written := time.Unix(1e9, 0)
	write("go.mod", "module example\n\ngo 1.26\n", written)
	write("guard/testcache.go", string(source), written)
	write("guard/guard_test.go", guardTest, written)
	write("engine/record/rule", "kept\n", written)

	require.Regexp(t, `^ok `, goTest())
	assert.Contains(t, goTest(), "(cached)")
	write("engine/record/rule", "lost\n", written.Add(time.Second))
	assert.Contains(t, goTest(), "the rule is broken")
}
