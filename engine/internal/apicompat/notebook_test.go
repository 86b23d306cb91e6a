package apicompat_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/internal/nbtest"
	"logbook/internal/testcache"
)

// A reader's notebook is stored data. This one was saved with release 1.4.
func TestOldNotebookBecomesPassingTest(t *testing.T) {
	testcache.DependOnCheckout()
	root, err := filepath.Abs("../../..")
	require.NoError(t, err)
	module := nbtest.ModulePath()

	files := map[string]string{
		"experiment.ipynb": readFile(t, "testdata/experiment-1.4.ipynb"),
		"go.sum":           readFile(t, filepath.Join(root, "go.sum")),
		"go.mod": strings.Replace(readFile(t, filepath.Join(root, "go.mod")), module, "app", 1) +
			fmt.Sprintf("require %[1]s v0.0.0\nreplace %[1]s => %q\n", module, root),
	}
	t.Chdir(t.TempDir())
	t.Setenv("GOWORK", "off")
	for name, text := range files {
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}

	_, err = nbtest.Write(t.Context(), "experiment.ipynb")
	require.NoError(t, err)

	test := exec.Command("go", "test", "-v", "-vet=off", "./experiment-test")
	out, err := test.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "--- PASS: TestCell")
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(data)
}
