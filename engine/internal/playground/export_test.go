package playground

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testmode"
)

// runExported runs test files from a directory outside the module, where they cannot import its internal packages.
func runExported(t *testing.T, sources ...string) {
	t.Helper()
	dir, args, tests := t.TempDir(), []string{"test", "-v", "-count=1"}, 0
	for i, source := range sources {
		file := filepath.Join(dir, fmt.Sprintf("run%d_test.go", i))
		require.NoError(t, os.WriteFile(file, []byte(source), 0o644))
		args, tests = append(args, file), tests+strings.Count(source, "\nfunc Test")
	}
	out, err := exec.Command("go", args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Equal(t, tests, strings.Count(string(out), "--- PASS"), "%s", out)
}

func TestTestsExportedByRelease12(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "runs the Go compiler")
	source, err := os.ReadFile("testdata/1.2/exported_test.go.txt")
	require.NoError(t, err)
	runExported(t, string(source))
}
