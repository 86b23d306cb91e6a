//go:build unix

package session

import (
	"encoding/json"
	"fmt"
	"os"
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
		k.Resume("cell-0", "var c int")
		read()

		// A client that runs a whole lesson does not pause.
		k.Pause()
		k.Resume("", "var a int")
		time.Sleep(aheadDelay / 2)
		k.Pause()
		read()
		assert.Empty(t, k.takeLog())

		entries, _ := os.ReadDir(k.config.Cache)
		assert.Empty(t, entries)
	})
}
