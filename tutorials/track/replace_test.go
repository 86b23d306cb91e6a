package track

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// A limit on the size of files, in a child process, stands for the full disk.
func TestStartAfterAFullDisk(t *testing.T) {
	const variable = "LOGBOOK_TEST_PROJECT"
	if dir := os.Getenv(variable); dir != "" {
		_, err := Start(dir)
		t.Skip(err)
	}

	dir := newProject(t)
	writeFile(t, filepath.Join(dir, "tutorials", "glossary.md"), "") // or Start repairs the links to it

	const script = `ulimit -f 16 && exec "$0" -test.v -test.run "$1"`
	child := exec.Command("sh", "-c", script, os.Args[0], t.Name())
	child.Env = append(os.Environ(), variable+"="+dir)
	out, _ := child.CombinedOutput() // with -cover, the limit also fails the child's exit
	require.Contains(t, string(out), "file too large")

	_, err := Start(dir)
	require.NoError(t, err)
	for _, f := range starterFiles(dir) {
		require.True(t, f.same(filepath.Join(dir, mine, f.to)), f.to)
	}
}
