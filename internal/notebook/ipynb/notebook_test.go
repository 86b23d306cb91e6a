package ipynb

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTrackedNotebooksAreWrittenAsTheyWereRead(t *testing.T) {
	names, err := filepath.Glob("../../../notebooks/[0-9][0-9]-*.ipynb")
	require.NoError(t, err)
	require.NotEmpty(t, names)

	for _, name := range append(names, "../../../notebooks/experiment.ipynb") {
		want, err := os.ReadFile(name)
		require.NoError(t, err)
		n, err := Read(name)
		require.NoError(t, err)

		for range 2 {
			got, err := n.Encode()
			require.NoError(t, err)
			require.Equal(t, string(want), string(got), name)
			for i := range n.Cells {
				n.Cells[i].original = nil // as if it had been changed
			}
		}
	}
}

func TestUnknownFieldsSurviveAChange(t *testing.T) {
	const outputs = `["invalid", {"output_type": "execute_result", "execution_count": 7, "transient": {"id": 1},
		"metadata": {}, "data": {"application/json": ["a", "b"], "image/png": "aGk=\n", "text/plain": ["x"]}}]`
	notebook := func(source string) string {
		return `{"nbformat": 4, "nbformat_minor": 5, "x": [1], "metadata": {"n": 12345678901234567890}, "cells": [
			{"cell_type": "raw", "source": "whole\nand untouched"},
			{"cell_type": "code", "y": null, "metadata": {"f": 1.0}, "execution_count": 7,
			 "source": ` + source + `, "outputs": ` + outputs + `}]}`
	}

	n, err := Parse([]byte("\uFEFF" + notebook(`"old"`)))
	require.NoError(t, err)
	n.Cells[1].Source = "a <b>\nc"
	got, err := n.Encode()
	require.NoError(t, err)

	assert.JSONEq(t, notebook(`["a <b>\n", "c"]`), string(got))
	for _, literal := range []string{"<b>", "1.0", "12345678901234567890"} {
		assert.Contains(t, string(got), literal)
	}
}

func TestReadRefuses(t *testing.T) {
	name := filepath.Join(t.TempDir(), "n.ipynb")
	for text, want := range map[string]string{
		``:                  "cannot read",
		`null`:              "nbformat is 0",
		`{"nbformat": 3}`:   "nbformat is 3",
		"{\n<<<<<<< HEAD\n": "merge conflict at line 2",
		"\"\xe9\"":          "not in UTF-8",

		`{"nbformat": 4, "cells": [{"source": 1}]}`:               "source",
		`{"nbformat": 4, "cells": [{"metadata": {"tags": "a"}}]}`: "tags of cell 1",
		`{"nbformat": 4, "cells": [{"metadata": {"tags": [1]}}]}`: "tags of cell 1",
	} {
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
		_, err := Read(name)
		assert.ErrorContains(t, err, want, text)
	}

	require.NoError(t, os.Truncate(name, MaxSize+1))
	_, err := Read(name)
	assert.ErrorContains(t, err, "may have 100 MiB")
	_, err = Read(filepath.Dir(name))
	assert.ErrorContains(t, err, "not a regular file")
}
