package nbtest

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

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

func TestCheckRefusesATestFromAnotherRelease(t *testing.T) {
	enterNewModule(t)
	writeNotebook(t, "n.ipynb", ran("!true", ""))
	write(t, "n.ipynb")
	_, err := Check("n.ipynb")
	require.NoError(t, err)

	d, err := readDirectory("n-test")
	require.NoError(t, err)
	before := digestFiles(d.files)
	d.files[runnerFile] = append(d.files[runnerFile], "func earlier() {}\n"...)
	writeFile(t, "n-test/"+runnerFile, string(d.files[runnerFile]))
	writeFile(t, "n-test/"+testFile,
		strings.Replace(string(d.files[testFile]), before, digestFiles(d.files), 1))

	_, err = Check("n.ipynb")
	require.Error(t, err)
	assert.Regexp(t, `from another release.*run: .* notebook test n.ipynb`, err.Error())
}
