package runner

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var commandsCell = &notebookCell{
	number: 1,
	commands: func(k *notebookKernel) {
		k.install("example.invalid/sh")
		k.cd(k.getenv("GONB_TMP_DIR"))
		k.setenv("NAME", "note")
		k.writeFile("${NAME}.txt", os.O_TRUNC, "written\n")
		k.shell("cat note.txt; exit 3")
		k.shellInTemp("ls")
		k.script("echo $NAME", "sh")
		k.capture("captured", os.O_APPEND)
	},
	main:     func() { os.Stdout.WriteString("a\npicture\nb\n") },
	stdout:   "written\nnote.txt\nnote\na\nb",
	stderr:   "exit status 3",
	displays: []string{"picture"},
}

var testsCell = &notebookCell{number: 2, tests: []string{"TestDelegate"}, stdout: "note", commands: func(k *notebookKernel) { k.omit("%widgets") }}

func TestMain(m *testing.M) { runNotebook(m, "runner.ipynb", commandsCell, testsCell) }

func TestCommands(t *testing.T) {
	commandsCell.check(t)
	captured, err := os.ReadFile(filepath.Join(notebookSession.dir, "captured"))
	require.NoError(t, err)
	assert.Contains(t, string(captured), "a\npicture\nb\n")
}

func TestDelegate(t *testing.T) {
	if testsCell.delegate(t) {
		return
	}
	t.Log(os.Getenv("NAME"))
}

func TestDifference(t *testing.T) {
	c := &notebookCell{stdout: "a\n\nb", displays: []string{"one", "two"}}
	for stdout, want := range map[string]string{
		"one\na\n\ntwo\nb\n\n":   "",
		"x\ra\r\n\nbone\ntwo\n":  "",
		"two\none\na\n\nb":       "no longer displays:\ntwo",
		"one\ntwo\na\nb":         "line 2 of the output",
		"one\ntwo\na":            "got: nothing",
		"one\ntwo\na\n\nb\nmore": "want: nothing",
	} {
		r := &notebookResult{}
		r.stdout.WriteString(stdout)
		assert.Contains(t, c.difference(r), want, stdout)
		assert.Equal(t, want == "", c.difference(r) == "", stdout)
	}
}
