package nbtest

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMain(m *testing.M) {
	os.Setenv("GOPROXY", "off")
	os.Setenv("GOWORK", "auto")
	m.Run()
}

const emptyModule = "module app\n\ngo " + minimumGo + "\n"

// newModule returns the directory of an empty module, and makes the test parallel.
func newModule(t *testing.T) string {
	t.Parallel()
	dir := t.TempDir()
	writeFile(t, dir+"/go.mod", emptyModule)
	return dir
}

// enterNewModule makes an empty module the working directory, for a test of relative paths or of
// the environment.
func enterNewModule(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "go.mod", emptyModule)
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
	require.NoError(t, os.WriteFile(name, []byte(text), 0o644))
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(data)
}

// leftIn returns the entries of a temporary directory. Package imports keeps its index there
// whenever a test binary starts, as this one does to act as goimports.
func leftIn(t *testing.T, dir string) []os.DirEntry {
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	return slices.DeleteFunc(entries, func(e os.DirEntry) bool { return e.Name() == "goimports" })
}

type object = map[string]any

func unrun(source string) object { return object{"cell_type": "code", "source": source} }

func ran(source, stdout string, others ...object) object {
	outputs := append(others, object{"output_type": "stream", "name": "stdout", "text": stdout})
	return object{"cell_type": "code", "source": source, "execution_count": 1, "outputs": outputs}
}

func stdout(text string) object {
	return object{"output_type": "stream", "name": "stdout", "text": text}
}

func stderr(text string) object {
	return object{"output_type": "stream", "name": "stderr", "text": text}
}

func tagged(tag string, cell object) object {
	cell["metadata"] = object{"tags": []string{tag}}
	return cell
}

func markdown(source string) object { return object{"cell_type": "markdown", "source": source} }

func writeNotebook(t *testing.T, name string, cells ...object) {
	t.Helper()
	data, err := json.Marshal(object{"nbformat": 4, "cells": cells})
	require.NoError(t, err)
	writeFile(t, name, string(data))
}

func write(t *testing.T, name string) Result {
	t.Helper()
	r, err := Write(t.Context(), name)
	require.NoError(t, err)
	return r
}

var verdictLine = regexp.MustCompile(`(?m)^--- (\w+): (\S+)`)

// goTest runs go test in dir, and returns the verdict of each test.
func goTest(dir string, args ...string) (verdicts map[string]string, output string) {
	out, _ := exec.Command("go", append([]string{"-C", dir, "test", "-v"}, args...)...).CombinedOutput()
	verdicts = map[string]string{}
	for _, m := range verdictLine.FindAllStringSubmatch(string(out), -1) {
		verdicts[m[2]] = m[1]
	}
	return verdicts, string(out)
}
