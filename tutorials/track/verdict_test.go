package track

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPrintsChangeNoVerdict(t *testing.T) {
	type object = map[string]any
	cell := func(source string, chunks ...string) object {
		var outputs []object
		for _, text := range chunks {
			outputs = append(outputs, object{"name": "stdout", "text": []string{text}})
			outputs = append(outputs, object{"name": "stderr", "text": "PASSED\n"})
		}
		return object{"source": source, "outputs": outputs}
	}

	for verdict, want := range map[string]State{
		"NOT STARTED: a\ncache BYPASSED\n": NotBegun,
		"crc FAILING: 1\nPASSED\n":         Passed,
		"FAILING: timed out\ncrc PASSED\n": Failing,
		"FAILING: a\nNOT STARTED: b\n":     Failing,
		"PASSED\n":                         Passed,
		"FAILING: got PASSED\n":            Failing,
		"FAILING: unequal\n  got PASSED\n": Failing,
		"NOT STARTED: write Decode\n":      NotBegun,
	} {
		for _, printed := range []string{"", "len 24 ", "  a\n  b", "PASSED\n", "a PASSED\n"} {
			data, err := json.Marshal(object{"cells": []object{
				cell("lab.Grade(check)", printed+verdict[:3], verdict[3:], "done\n"),
				cell("plug.Run(experiment)", "cases FAILING: 0\n"),
				cell("Decode(data)", "crc PASSED\n"),
			}})
			require.NoError(t, err)
			path := filepath.Join(t.TempDir(), "n.ipynb")
			writeFile(t, path, string(data))

			got, err := readVerdict(path)
			require.NoError(t, err)
			assert.Equal(t, want, got, "%q", printed+verdict)
		}
	}
}
