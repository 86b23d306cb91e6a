package testcache_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/testcache"
)

// checkout is a module with one input of each kind, and files beside them that are none.
var checkout = map[string]string{
	"go.mod":                     "module example\n\ngo 1.27\n",
	"script.py":                  "",
	"other.py":                   "",
	"data/deep/rows":             "",
	"data/__pycache__/a.pyc":     "",
	"cell/rows":                  "",
	"docs/page.md":               "",
	"docs/pages.go":              "package docs\nimport _ `embed`\n//go:embed page.md\nvar Page string\n",
	"engine/cmd/logbook/main.go": "package main\nimport (_ `example/docs`; _ `example/engine/web`)\n",
	"engine/web/web.go":          "package web\nimport `embed`\n//go:embed page\nvar Page embed.FS\n",
	"engine/web/web_plan9.go":    "package web\n",
	"engine/web/web_test.go":     "package web\n",
	"engine/web/README.md":       "",
	"engine/web/page/app.js":     "",
	"engine/unused/unused.go":    "package unused\n",
}

// guardTest declares inputs of each kind. A subprocess declares one of them, as a lesson's cell does.
const guardTest = `package testcache

import (
	"os"
	"os/exec"
	"testing"
)

func TestMain(m *testing.M) {
	DependOn("script.py") // too early, which must not hide the next declaration
	if os.Args[1] == "cell" {
		DependOn("cell/rows")
		return
	}
	m.Run()
}

func TestGuard(t *testing.T) {
	DependOn("script.py", "absent.py", "data")
	DependOnCommand()
	if _, err := Run(exec.Command(os.Args[0], "cell")); err != nil {
		t.Fatal(err)
	}
}
`

func appendTo(t *testing.T, name, text string) {
	require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
	old, _ := os.ReadFile(name)
	require.NoError(t, os.WriteFile(name, append(old, text...), 0o600))
}

// edit changes a file of the checkout, and leaves it valid.
func edit(t *testing.T, root, file string) {
	text := "\n"
	if filepath.Base(file) == "new.go" {
		text = "package web\n"
	}
	appendTo(t, filepath.Join(root, file), text)
}

// newCheckout writes the checkout and the guard's package, with modification times long ago.
func newCheckout(t *testing.T) string {
	t.Parallel()
	root, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)

	for name, text := range checkout {
		appendTo(t, filepath.Join(root, name), text)
	}
	for _, name := range []string{"testcache.go", "input.go"} {
		source, err := os.ReadFile(name)
		require.NoError(t, err)
		appendTo(t, filepath.Join(root, "guard", name), string(source))
	}
	appendTo(t, filepath.Join(root, "guard", "guard_test.go"), guardTest)

	require.NoError(t, filepath.WalkDir(root, func(name string, _ fs.DirEntry, _ error) error {
		return os.Chtimes(name, time.Time{}, time.Unix(1e9, 0))
	}))
	return root
}

func TestEditRerunsOnlyATestThatDeclaredIt(t *testing.T) {
	root := newCheckout(t)
	isRerun := func() bool {
		cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "./guard")
		cmd.Dir = root
		cmd.Env = append(cmd.Environ(), "GOFLAGS=", "GOWORK=off")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return !strings.Contains(string(out), "(cached)")
	}

	require.True(t, isRerun())
	require.False(t, isRerun())

	// Each rerun links the test, so this has one case of each kind of input. The test of Stamp has all.
	for _, file := range []string{"other.py", "docs/page.md", "engine/web/web_test.go"} {
		edit(t, root, file)
	}
	assert.False(t, isRerun())
	for _, file := range []string{"script.py", "data/deep/new", "engine/web/web.go", "cell/rows"} {
		edit(t, root, file)
		assert.True(t, isRerun(), file)
	}
}

func TestRunReturnsTheErrorOfItsProcess(t *testing.T) {
	_, err := testcache.Run(exec.CommandContext(t.Context(), "sh", "-c", "exit 3"))
	assert.EqualError(t, err, "exit status 3")
}
