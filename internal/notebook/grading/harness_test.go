package grading

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/internal/notebook/nbtest"
	"logbook/internal/testcache"
)

var labPackage = nbtest.ModulePath() + "/engine/lab"

// enterCourse makes a module that can import Logbook the working directory.
func enterCourse(t *testing.T) {
	testcache.DependOnCheckout()
	checkout, err := filepath.Abs("../../..")
	require.NoError(t, err)
	t.Chdir(t.TempDir())
	t.Setenv("GOPROXY", "off")
	t.Setenv("GOWORK", "auto")
	writeFile(t, "go.mod", "module course\n\ngo 1.27\n")
	writeFile(t, "go.work", fmt.Sprintf("go 1.27.0\n\nuse .\nuse %q\n", checkout))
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
