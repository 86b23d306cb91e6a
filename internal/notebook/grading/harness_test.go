package grading

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/internal/notebook/nbtest"
	"logbook/internal/testcache"
)

var labPackage = nbtest.ModulePath() + "/engine/lab"

func TestMain(m *testing.M) {
	// The tests run offline. A workspace reads the go.mod file of every module in the graph, which
	// building the checkout has not downloaded.
	if out, err := exec.Command("go", "mod", "graph").CombinedOutput(); err != nil {
		log.Fatalf("downloading the module graph: %v\n%s", err, out)
	}

	os.Setenv("GOPROXY", "off")
	os.Setenv("GOWORK", "auto")
	m.Run()
}

// newCourse returns the directory of a module that can import Logbook, and makes the test parallel.
func newCourse(t *testing.T) string {
	t.Parallel()
	testcache.DependOnPackages("./engine/lab")
	checkout, err := filepath.Abs("../../..")
	require.NoError(t, err)

	dir := t.TempDir()
	writeFile(t, dir+"/go.mod", "module course\n\ngo 1.27\n")
	writeFile(t, dir+"/go.work", fmt.Sprintf("go 1.27.0\n\nuse .\nuse %q\n", checkout))
	return dir
}

func writeFile(t *testing.T, name, text string) {
	require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
	require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
}

// summary lists a student's marks with their reasons, and then the notes.
func summary(r Result) string {
	var parts []string
	for _, m := range r.Marks {
		parts = append(parts, strings.TrimSuffix(string(m.Status)+": "+m.Reason, ": "))
	}
	return strings.Join(append(parts, r.Notes...), " | ")
}
