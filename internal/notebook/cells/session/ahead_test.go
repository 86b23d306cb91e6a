//go:build unix

package session

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func writeLesson(t *testing.T, name, digest string, texts ...string) {
	t.Helper()
	list := []map[string]any{{"cell_type": "markdown", "source": []string{"Text"}}}
	for i, text := range texts {
		id := fmt.Sprint("cell-", i)
		list = append(list, map[string]any{"cell_type": "code", "id": id, "source": []string{text}})
	}

	metadata := map[string]any{"logbook_digest": digest}
	data, err := json.Marshal(map[string]any{"cells": list, "metadata": metadata})
	require.NoError(t, err)
	writeFile(t, name, string(data))
}

// read lets the reader pause until nothing is being built.
func read() {
	synctest.Sleep(time.Minute)
}

func TestNothingElseIsBuiltAhead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		home := t.TempDir()
		writeLesson(t, home+"/01.ipynb", "digest", "var a int", "var b int")
		writeLesson(t, home+"/own.ipynb", "", "var c int", "var d int")

		k := newKernel(t, home)
		k.Open(home + "/own.ipynb")
		read()
		k.Pause()
		k.Resume(Cell{"cell-0", "var c int"})
		read()

		// A client that runs a whole lesson does not pause.
		k.Pause()
		k.Resume(Cell{"", "var a int"})
		time.Sleep(aheadDelay / 2)
		k.Pause()
		read()
		assert.Empty(t, k.takeLog())

		entries, _ := os.ReadDir(k.config.Cache)
		assert.Empty(t, entries)
	})
}

func TestNextCellsOfALessonAreBuiltButNotRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		home := t.TempDir()
		texts := []string{
			"func f() int { return 1 }\nfunc main() {}",
			fmt.Sprintf("!touch %s/ran\nfunc main() { os.Mkdir(`%[1]s/ran`, 0o700); print(f()) }", home),
			"import _ \"example.com/absent\"",
			"func main() {}",
		}
		writeLesson(t, home+"/01.ipynb", "digest", texts...)

		k := newKernel(t, home)
		k.Open("/mine/01.ipynb")
		read()
		const offline = "build GOPROXY=off 19\n"
		assert.Equal(t, strings.Repeat(offline+"/link -o\n", 2)+offline, k.takeLog())

		// The reader edits the first cell, which changes the program of the second.
		k.Pause()
		const edited = "func f() int { return 2 }\nfunc main() {}"
		k.run(edited)
		k.Resume(Cell{"cell-0", edited})
		read()
		assert.NoDirExists(t, home+"/ran")
		assert.NoFileExists(t, home+"/ran")

		k.Pause()
		k.takeLog()
		assert.Equal(t, "2", k.run(texts[1]))
		assert.NotContains(t, k.takeLog(), "link")
	})
}
