package runner

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var commandsCell = &cell{
	number: 1,
	commands: func(k *kernel) {
		k.install("example.invalid/sh")
		k.cd(k.getenv("GONB_TMP_DIR"))
		k.setenv("NAME", "note")
		k.writeFile("${NAME}.txt", "truncate", "written\n")
		k.shell("cat note.txt; exit 3")
		k.shellInTemp("ls")
		k.script("echo $NAME", "sh")
		k.capture("captured", "append")
	},
	main:     func() { os.Stdout.WriteString("a\npicture\nb\n") },
	stdout:   "written\nnote.txt\nnote\na\nb",
	stderr:   "exit status 3",
	displays: []string{"picture"},
}

var testsCell = &cell{
	number:    2,
	tests:     []string{"TestDelegate"},
	anyOutput: "assertions decide",
	commands:  func(k *kernel) { k.omit("%widgets") },
}

func TestMain(m *testing.M) {
	if os.Getenv(cellEnv) == "" { // the notebook gets an empty folder, or the run would copy the checkout
		dir, err := os.MkdirTemp("", "runner-")
		testDir := filepath.Join(dir, "runner-test")
		if err != nil || os.Mkdir(testDir, 0o700) != nil || os.Chdir(testDir) != nil {
			panic("cannot enter a new directory in " + os.TempDir())
		}
		defer os.RemoveAll(dir)
	}
	runMain(m, notebook{name: "runner.ipynb", cells: []*cell{commandsCell, testsCell}})
}

func TestCommands(t *testing.T) {
	commandsCell.check(t)
	captured, err := os.ReadFile(filepath.Join(session.dir, "captured"))
	require.NoError(t, err)
	assert.Contains(t, string(captured), "a\npicture\nb\n")
}

func TestDelegate(t *testing.T) {
	if testsCell.delegate(t) {
		return
	}
	assert.Equal(t, "note", os.Getenv("NAME"))
}
