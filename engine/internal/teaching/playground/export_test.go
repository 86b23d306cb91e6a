package playground

import (
	"fmt"
	"go/format"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/internal/testcache"
)

// runExported runs test files from a directory outside the module, where they cannot import its internal packages.
func runExported(t *testing.T, sources ...string) {
	t.Helper()
	testcache.DependOn("go.mod", "go.sum", "engine", "internal")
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

func TestExportedTests(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "runs the Go compiler")
	runs := []*Session{start(t, "tour", false), playRandomly(t, 3, false)}
	for _, incident := range appIncidents {
		runs = append(runs, start(t, incident.Name, false), start(t, incident.Name, true), newSession(incident, false))
	}
	for seed := range uint64(6) {
		runs = append(runs, playAppRandomly(t, seed, seed > 2))
	}
	var sources []string
	for i, s := range runs {
		source := "package replay_test\n\n" + strings.Replace(s.exportTest(), "func Test", fmt.Sprint("func TestRun", i), 1)
		formatted, err := format.Source([]byte(source))
		require.NoError(t, err, source)
		require.Equal(t, string(formatted), source)
		sources = append(sources, source)
	}
	runExported(t, sources...)
}
