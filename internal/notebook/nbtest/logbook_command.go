package nbtest

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"

	"logbook/internal/shell"
)

// Advice to regenerate a test avoids a plain "logbook", because an old one on the PATH would write
// an old test.

func commandPackage() string { return ModulePath() + "/engine/cmd/logbook" }

// logbookCommandIn returns how to run, from workDir, the logbook of the module that contains dir.
// It returns "" if the module has none. It does not need the go command.
func logbookCommandIn(dir, workDir string) string {
	data, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	if err != nil && dir != filepath.Dir(dir) {
		return logbookCommandIn(filepath.Dir(dir), workDir)
	}

	file, err := modfile.Parse("go.mod", data, nil)
	if err == nil && slices.ContainsFunc(file.Tool, isLogbookTool) {
		return "go tool logbook"
	}
	if modfile.ModulePath(data) != ModulePath() {
		return ""
	}

	script, err := relativePath(workDir, filepath.Join(dir, "tools", "bin", "logbook"))
	if err != nil {
		return ""
	}
	return shell.Quote(script)
}

func isLogbookTool(t *modfile.Tool) bool { return t.Path == commandPackage() }

// relativePath returns the path from dir to a file, in a form that a shell does not look up in the
// PATH. It resolves symbolic links, as the operating system does for "..".
func relativePath(dir, file string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	if dir, err = filepath.EvalSymlinks(dir); err != nil {
		return "", err
	}
	if file, err = filepath.EvalSymlinks(file); err != nil {
		return "", err
	}

	if filepath.Dir(file) == dir {
		return "./" + filepath.Base(file), nil
	}
	return filepath.Rel(dir, file)
}

// runningCommand returns how to run this program again.
func runningCommand() string {
	path, err := os.Executable()
	if err != nil || strings.Contains(path, "/go-build") { // go run may delete its executable
		return "go run " + commandPackage()
	}
	return shell.Quote(path)
}
