package nbtest

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/testcache"
)

// enterNewModule makes an empty module the working directory.
func enterNewModule(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("GOPROXY", "off")
	t.Setenv("GOWORK", "off")
	writeFile(t, "go.mod", "module app\n\ngo "+minimumGo+"\n")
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

// goTest runs go test, and returns the verdict of each test.
func goTest(args ...string) (verdicts map[string]string, output string) {
	testcache.DependOnCheckout()
	out, _ := exec.Command("go", append([]string{"test", "-v"}, args...)...).CombinedOutput()
	verdicts = map[string]string{}
	for _, m := range verdictLine.FindAllStringSubmatch(string(out), -1) {
		verdicts[m[2]] = m[1]
	}
	return verdicts, string(out)
}

func TestCheck(t *testing.T) {
	enterNewModule(t)
	const name, test = "My notes.ipynb", "my-notes-test/notebook_test.go"
	const byteOrderMark = "\uFEFF"
	const first, last = "%%\nprintln(1)", "!logbook notebook test 'My notes.ipynb'"
	writeNotebook(t, name, ran(first, "a\n", stderr("2025/01/01 10:00:00 b\n")), unrun(last))
	_, err := Check(name)
	require.EqualError(t, err, "My notes.ipynb has no test in my-notes-test; run: "+
		"go run "+ModulePath()+"/engine/cmd/logbook notebook test 'My notes.ipynb'")
	require.True(t, write(t, name).Changed)
	generated := readFile(t, test)

	writeNotebook(t, name, markdown("Prose."), ran(byteOrderMark+"%%\r\nprintln(1)", "a\r\n", stderr("2026/02/02 11:11:11 b\n")), ran(last, "wrote"), unrun(""))
	writeFile(t, name, byteOrderMark+readFile(t, name))
	writeFile(t, test, strings.ReplaceAll(generated, "\n", "\r\n"))
	_, err = Check(name)
	require.NoError(t, err, "nothing that the test depends on has changed")
	assert.False(t, write(t, name).Changed)

	writeFile(t, test, strings.Replace(generated, "println(1)", "", 1))
	_, err = Check(name)
	require.ErrorContains(t, err, "edited or removed")
	writeFile(t, test, generated)
	require.NoError(t, os.Remove("my-notes-test/"+runnerFile))
	_, err = Check(name)
	require.ErrorContains(t, err, "edited or removed")

	for _, changed := range []object{ran(first+";", "a\n"), ran(first, "b\n"), unrun(first), ran(first, "a\n", object{"output_type": "error"})} {
		writeNotebook(t, name, changed, unrun(last))
		_, err = Check(name)
		assert.ErrorContains(t, err, "has changed since")
		assert.Equal(t, changed["outputs"] == nil, strings.Contains(err.Error(), "nbstripout"), err)
	}

	writeFile(t, "go.mod", "module app\n\ntool "+ModulePath()+"/engine/cmd/logbook\n")
	writeNotebook(t, "sub/n.ipynb", unrun(first))
	_, err = Check("sub/n.ipynb")
	assert.ErrorContains(t, err, "run: go tool logbook notebook test sub/n.ipynb")
}

func TestCheckNamesATestFromAnotherRelease(t *testing.T) {
	enterNewModule(t)
	writeNotebook(t, "n.ipynb", ran("!true", ""))
	write(t, "n.ipynb")
	r, err := Check("n.ipynb")
	require.NoError(t, err)
	assert.Empty(t, r.Notes)

	d, err := readDirectory("n-test")
	require.NoError(t, err)
	before := digestFiles(d.files)
	d.files[runnerFile] = append(d.files[runnerFile], "func earlier() {}\n"...)
	writeFile(t, "n-test/"+runnerFile, string(d.files[runnerFile]))
	writeFile(t, "n-test/"+testFile,
		strings.Replace(string(d.files[testFile]), before, digestFiles(d.files), 1))

	r, err = Check("n.ipynb")
	require.NoError(t, err)
	require.Len(t, r.Notes, 1)
	assert.Regexp(t, `from another release.*run: .* notebook test n.ipynb`, r.Notes[0])
}

func TestWriteKeepsOtherFiles(t *testing.T) {
	enterNewModule(t)
	writeNotebook(t, "a.ipynb", unrun("%% -x\nprintln()"))
	for _, name := range []string{"a-test/notebook_test.go", "a-test/other.go"} {
		writeFile(t, name, "package mine")
		_, err := Write(t.Context(), "a.ipynb")
		require.ErrorContains(t, err, "was not written by this command")
		assert.Equal(t, "package mine", readFile(t, name))
		require.NoError(t, os.Remove(name))
	}
	write(t, "a.ipynb")
	writeFile(t, "a-test/copy.go", readFile(t, "a-test/cell1.go"))
	writeNotebook(t, "a.ipynb", unrun("!true"))
	write(t, "a.ipynb")
	assert.NoFileExists(t, "a-test/cell1.go")
	assert.FileExists(t, "a-test/copy.go")

	writeNotebook(t, "_a!.ipynb", unrun("!false"))
	assert.Regexp(t, `^a-\w{8}-test$`, write(t, "_a!.ipynb").Directory, "a-test belongs to a.ipynb")
	for _, name := range []string{"a.ipynb", "_a!.ipynb"} {
		_, err := Check(name)
		assert.NoError(t, err)
	}
}

func TestWriteRefuses(t *testing.T) {
	enterNewModule(t)
	for text, want := range map[string]string{
		"package main":    "is not a Jupyter notebook",
		"{}":              "has no nbformat",
		"\xff\xfe{\x00":   "JSON in UTF-8",
		`{"nbformat": 3}`: "has nbformat 3",
		`{"nbformat": 4}`: "has no code to test",
		`{"nbformat": 4, "metadata": {"kernelspec": {"language": "python"}}}`: "in python, not in Go",
		`{"nbformat": 4, "cells": [{"cell_type": "code", "source": "%ls"}]}`:  "no cell has code to test",

		"{\r\n\"cells\": [\r\n<<<<<<< ours\r\n=======\r\n>>>>>>> theirs\r\n]}": "merge conflict at line 3",

		`{"nbformat": 4, "metadata": {"kernelspec": {"name": "gophernotes"}}, "cells": [{"cell_type": "code", "source": "1"}]}`: `"gophernotes"`,
	} {
		writeFile(t, "a.ipynb", text)
		_, err := Write(t.Context(), "a.ipynb")
		assert.ErrorContains(t, err, want)
	}
	writeNotebook(t, "my notes/a.ipynb", unrun("!true"))
	_, err := Write(t.Context(), "my notes/a.ipynb")
	assert.ErrorContains(t, err, "rename that directory")

	writeNotebook(t, "a.ipynb", unrun("!true"))
	writeFile(t, "go.mod", "module app\n\ngo 1.21\n")
	_, err = Write(t.Context(), "a.ipynb")
	assert.ErrorContains(t, err, "go mod edit -go=")
	require.NoError(t, os.Remove("go.mod"))
	_, err = Write(t.Context(), "a.ipynb")
	assert.ErrorContains(t, err, "go mod init")
	assert.NoDirExists(t, "a-test")
}

func TestWriteNamesMissingRequirements(t *testing.T) {
	enterNewModule(t)
	before := readFile(t, "go.mod")
	for path, want := range map[string]string{ModulePath() + "/engine/lab": addLogbook() + " && go mod tidy", "example.invalid/lab": ": go mod tidy"} {
		writeNotebook(t, "a.ipynb", ran("import \""+path+"\"\n%%\nlab.Run()", ""))
		notes := write(t, "a.ipynb").Notes
		require.Len(t, notes, 1)
		assert.Contains(t, notes[0], want)
	}
	assert.Equal(t, before, readFile(t, "go.mod"))
}
