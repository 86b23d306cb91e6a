package nbtest

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWriteKeepsOtherFiles(t *testing.T) {
	dir := newModule(t)
	writeNotebook(t, dir+"/a.ipynb", unrun("%% -x\nprintln()"))
	for _, name := range []string{dir + "/a-test/notebook_test.go", dir + "/a-test/other.go"} {
		writeFile(t, name, "package mine")
		_, err := Write(t.Context(), dir+"/a.ipynb")
		require.ErrorContains(t, err, "was not written by this command")
		assert.Equal(t, "package mine", readFile(t, name))
		require.NoError(t, os.Remove(name))
	}
	write(t, dir+"/a.ipynb")
	writeFile(t, dir+"/a-test/copy.go", readFile(t, dir+"/a-test/cell1.go"))
	writeNotebook(t, dir+"/a.ipynb", unrun("!true"))
	write(t, dir+"/a.ipynb")
	assert.NoFileExists(t, dir+"/a-test/cell1.go")
	assert.FileExists(t, dir+"/a-test/copy.go")

	writeNotebook(t, dir+"/_a!.ipynb", unrun("!false"))
	assert.Regexp(t, `/a-\w{8}-test$`, write(t, dir+"/_a!.ipynb").Directory, "a-test belongs to a.ipynb")
	for _, name := range []string{"a.ipynb", "_a!.ipynb"} {
		_, err := Check(dir + "/" + name)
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
	writeFile(t, "go.mod", "module app\n\ngo 1.26.5\n")
	_, err = Write(t.Context(), "a.ipynb")
	assert.ErrorContains(t, err, "go mod edit -go=")
	require.NoError(t, os.Remove("go.mod"))
	_, err = Write(t.Context(), "a.ipynb")
	assert.ErrorContains(t, err, "go mod init")
	assert.NoDirExists(t, "a-test")
}

func TestWriteNamesMissingRequirements(t *testing.T) {
	dir := newModule(t)
	before := readFile(t, dir+"/go.mod")
	for path, want := range map[string]string{ModulePath() + "/engine/lab": addLogbook() + " && go mod tidy", "example.invalid/lab": ": go mod tidy"} {
		writeNotebook(t, dir+"/a.ipynb", ran("import \""+path+"\"\n%%\nlab.Run()", ""))
		notes := write(t, dir+"/a.ipynb").Notes
		require.Len(t, notes, 1)
		assert.Contains(t, notes[0], want)
	}
	assert.Equal(t, before, readFile(t, dir+"/go.mod"))
}
