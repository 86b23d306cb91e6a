//go:build exhaustive

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/testcache"
	"logbook/tutorials/weave/cell"
)

func TestProgramPrintsWhatTheKernelDoes(t *testing.T) {
	testcache.DependOn("go.mod", "go.sum", "engine", "internal", "tutorials")
	root, err := projectRoot()
	require.NoError(t, err)
	l, err := readLesson(root, "04-segments")
	require.NoError(t, err)
	source, err := l.program(1, len(l.cells()))
	require.NoError(t, err)

	file := filepath.Join(t.TempDir(), "main.go")
	require.NoError(t, os.WriteFile(file, []byte(source), 0o600))
	out, err := exec.Command("go", "run", file).CombinedOutput()
	require.NoError(t, err, "%s", out)

	for _, c := range l.cells() {
		_, got, found := strings.Cut(string(out), fmt.Sprintf("## Cell %d: %s\n", c.number, c.heading))
		require.True(t, found, c.number)
		got, _, _ = strings.Cut(got, "## Cell ")
		if c.isTest() {
			assert.Contains(t, got, "--- PASS: TestL04_")
		} else {
			assert.Empty(t, cell.Diff(c.want, strings.TrimRight(got, "\n")), c.number)
		}
	}
}
