package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/notebook/ipynb"
	"logbook/internal/notebook/nbtest"
	"logbook/internal/notebook/nbtest/expect"
)

// These tests replace the kernel. notebooks/kernel/rerun_test.py runs make rerun with the real one.

type object = map[string]any

// A fakeKernel answers each cell with the messages that the function returns.
type fakeKernel func(code, lab string) ([]message, error)

type startedKernel struct {
	answer fakeKernel
	lab    string
}

func (k startedKernel) execute(code string) ([]message, error) { return k.answer(code, k.lab) }

func (startedKernel) close() {}

func (k fakeKernel) rerun(ctx context.Context, pattern string) (string, error) {
	var out bytes.Buffer
	start := func(_ context.Context, _, lab string) (kernel, error) { return startedKernel{k, lab}, nil }
	err := (&rerunner{startKernel: start, stdout: &out, stderr: &out}).rerunAll(ctx, pattern)
	return out.String(), err
}

// always returns a kernel that answers every cell alike. LAB stands for its scratch directories.
func always(messages ...message) fakeKernel {
	return func(_, lab string) (answer []message, _ error) {
		for _, m := range messages {
			m.Text = strings.ReplaceAll(m.Text, "LAB", lab)
			m.Text = strings.ReplaceAll(m.Text, "NOW", time.Now().Format("2006/01/02 15:04:05"))
			answer = append(answer, m)
		}
		return answer, nil
	}
}

func stdout(text string) message { return message{Type: "stream", Name: "stdout", Text: text} }

func stderr(text string) message { return message{Type: "stream", Name: "stderr", Text: text} }

func display(kind, text string) message {
	data, _ := json.Marshal(text)
	return message{Type: "display_data", Data: map[string]json.RawMessage{kind: data}}
}

func verdict(text string) message {
	m := display("text/html", "")
	m.Metadata = map[string]any{expect.VerdictKey: text}
	return m
}

var failure = message{Type: "error", Evalue: "exit status 2"}

func cell(source, tag string, saved ...message) object {
	outputs := []ipynb.Output{}
	for _, m := range saved {
		outputs = append(outputs, m.output())
	}
	return object{
		"cell_type": "code", "source": source, "execution_count": 7, "outputs": outputs,
		"metadata": object{"tags": strings.Fields(tag)},
	}
}

func writeNotebook(t *testing.T, name string, cells ...object) {
	t.Helper()
	data, err := json.Marshal(object{"nbformat": 4, "cells": cells})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(name, data, 0o640))
}

// snapshot returns the contents and times of the files below the working directory.
func snapshot(t *testing.T) map[string]string {
	t.Helper()
	files := map[string]string{}
	require.NoError(t, filepath.Walk(".", func(path string, info os.FileInfo, err error) error {
		if err != nil || info.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		files[path] = info.ModTime().String() + string(data)
		return err
	}))
	return files
}

func TestOutcomes(t *testing.T) {
	const unchanged, changed = "unchanged", "cell 1 changed"
	type messages = []message
	for name, c := range map[string]struct {
		source, tag  string
		saved, again messages
		want         string
	}{
		"other text":   {"", "", messages{stdout("1\n")}, messages{stdout("2\n")}, changed},
		"other stream": {"", "", messages{stdout("1\n")}, messages{stderr("1\n")}, changed},
		"other pieces": {"", "", messages{stdout("a"), stdout("b\n")}, messages{stdout("ab\n")}, unchanged},
		"redrawn": {
			"", "", messages{stdout("1 of 2"), stderr("a\n"), stdout("2 of 2")},
			messages{stdout("\r1 of 2\r2 of 2"), stderr("a\n")}, unchanged,
		},
		"pattern":     {"// test: ignore pattern \\d+ms", "", messages{stdout("a 1ms")}, messages{stdout("a 2ms")}, unchanged},
		"beside it":   {"// test: ignore pattern \\d+ms", "", messages{stdout("a 1ms")}, messages{stdout("b 2ms")}, changed},
		"order":       {"// test: ignore order", "", messages{stdout("a\nb\n")}, messages{stdout("b\na\n")}, unchanged},
		"varies":      {"", "output-varies", messages{stdout("1")}, messages{stdout("2")}, unchanged},
		"log time":    {"", "", messages{stderr("2020/01/01 10:00:00 a\n")}, messages{stderr("NOW a\n")}, unchanged},
		"date":        {"", "", messages{stdout("2020/01/01 10:00:00 a\n")}, messages{stdout("2021/01/01 10:00:00 a\n")}, changed},
		"scratch":     {"", "", messages{stdout("/a/.build/lab/x\n")}, messages{stdout("LAB/x\n")}, unchanged},
		"test time":   {"%test", "", messages{stdout("--- PASS: TestA (0.1s)")}, messages{stdout("--- PASS: TestA (0.2s)")}, unchanged},
		"other test":  {"%test", "", messages{stdout("--- PASS: TestA (0.1s)")}, messages{stdout("--- PASS: TestB (0.1s)")}, changed},
		"picture":     {"", "", messages{display("text/plain", "a")}, messages{display("text/plain", "b")}, changed},
		"same HTML":   {"", "", messages{display("text/html", "a\nb")}, messages{display("text/html", "a\nb")}, unchanged},
		"other HTML":  {"", "", messages{display("text/html", "a")}, messages{display("text/html", "b")}, changed},
		"new verdict": {"", "", messages{verdict("NOT STARTED")}, messages{verdict("PASSED")}, changed},
		"skipped":     {"", "skip-test", messages{stdout("1")}, messages{stdout("2"), failure}, unchanged},

		"repaired":         {"", "", messages{failure}, nil, changed},
		"expected":         {"", "raises-exception", messages{failure}, messages{failure}, unchanged},
		"newly expected":   {"", "raises-exception", nil, messages{failure}, changed},
		"saved status":     {"!false", "", messages{stderr("exit status 1\n")}, messages{stderr("exit status 1\n")}, unchanged},
		"printed FAILING":  {"", "", nil, messages{stdout("FAILING: a\n")}, changed},
		"failure":          {"", "", nil, messages{stderr("panic: why\n"), failure}, "panic: why\nexit status 2"},
		"failure as saved": {"", "", messages{failure}, messages{failure}, "cell 1: it failed"},
		"failing exercise": {"", "", nil, messages{verdict("FAILING")}, "cell 1: its exercise is FAILING"},
		"failed command":   {"!false", "", nil, messages{stderr("exit status 1\n")}, "cell 1: a shell command failed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			writeNotebook(t, "n.ipynb", cell(cmp.Or(c.source, "// code"), c.tag, c.saved...))
			before := snapshot(t)

			out, err := always(c.again...).rerun(t.Context(), "n.ipynb")
			assert.Contains(t, out, c.want)
			assert.Equal(t, c.want != changed && c.want != unchanged, err != nil, err)
			if c.want != changed {
				assert.Equal(t, before, snapshot(t))
				return
			}

			out, err = always(c.again...).rerun(t.Context(), "n.ipynb")
			require.NoError(t, err)
			assert.Equal(t, "n.ipynb: unchanged\n", out)
		})
	}
}

const savedByJupyter = `{
 "cells": [
  {
   "attachments": {},
   "cell_type": "markdown",
   "source": [
    "<é> & \u001b"
   ]
  },
  {
   "cell_type": "code",
   "execution_count": null,
   "id": "a1",
   "metadata": {
    "big": 12345678901234567890
   },
   "outputs": [],
   "source": "// code"
  }
 ],
 "metadata": {},
 "nbformat": 4,
 "nbformat_minor": 5
}
`

const newOutputs = `[
    {
     "name": "stdout",
     "output_type": "stream",
     "text": [
      "<a>\n",
      "b"
     ]
    },
    {
     "data": {
      "text/html": [
       "last"
      ]
     },
     "metadata": {},
     "output_type": "display_data"
    }
   ]`

func TestSaveChangesOnlyOutputs(t *testing.T) {
	first, last := display("text/html", "first"), display("text/html", "last")
	first.Transient.DisplayID, last.Transient.DisplayID = "id", "id"
	last.Type = "update_display_data"
	want := strings.NewReplacer("null", "1", "[]", newOutputs).Replace(savedByJupyter)

	for _, newline := range []string{"\n", "\r\n"} {
		t.Chdir(t.TempDir())
		require.NoError(t, os.WriteFile("target", []byte(strings.ReplaceAll(savedByJupyter, "\n", newline)), 0o600))
		require.NoError(t, os.Symlink("target", "n.ipynb"))

		_, err := always(stdout("<a"), stdout(">\nb"), first, last).rerun(t.Context(), ".")
		require.NoError(t, err)
		data, err := os.ReadFile("target")
		require.NoError(t, err)
		assert.Equal(t, strings.ReplaceAll(want, "\n", newline), string(data))
		info, err := os.Stat("target")
		require.NoError(t, err)
		assert.Equal(t, os.FileMode(0o600), info.Mode())
		assert.Len(t, snapshot(t), 2)
	}
}

func TestFolder(t *testing.T) {
	t.Chdir(t.TempDir())
	_, err := always().rerun(t.Context(), ".")
	assert.ErrorContains(t, err, "has no GoNB notebook")

	writeNotebook(t, "a.ipynb", cell("// new", ""), cell("// dies", ""))
	writeNotebook(t, "b.ipynb", cell("// new", ""), cell("// same", "", stdout("1")), cell("// new", ""))
	writeNotebook(t, "empty.ipynb")
	before := snapshot(t)

	out, err := fakeKernel(func(code, _ string) ([]message, error) {
		if code == "// dies" {
			return nil, errors.New("the kernel died")
		}
		return []message{stdout("1")}, nil
	}).rerun(t.Context(), ".")
	assert.ErrorContains(t, err, "1 of 2 notebooks failed")
	assert.Contains(t, out, "a.ipynb, cell 2: the kernel died\nb.ipynb: cells 1, 3 changed\nskipped: empty.ipynb")
	assert.Equal(t, before["a.ipynb"], snapshot(t)["a.ipynb"])
}

func TestEditDuringTheRunIsKept(t *testing.T) {
	t.Chdir(t.TempDir())
	writeNotebook(t, "n.ipynb", cell("// code", ""))

	out, err := fakeKernel(func(_, _ string) ([]message, error) {
		writeNotebook(t, "n.ipynb", cell("// edited", ""))
		return []message{stdout("1")}, nil
	}).rerun(t.Context(), "n.ipynb")
	assert.Error(t, err)
	assert.Contains(t, out, "was edited while its cells ran")
	assert.Contains(t, snapshot(t)["n.ipynb"], "// edited")
}

func TestNotebookAndTestChangeTogether(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("GOWORK", "off")
	require.NoError(t, os.WriteFile("go.mod", []byte("module app\n\ngo 1.27\n"), 0o600))
	writeNotebook(t, "n.ipynb", cell("!echo 2", "", stdout("1\n")))
	_, err := nbtest.Write(t.Context(), "n.ipynb")
	require.NoError(t, err)
	before := snapshot(t)

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	_, err = fakeKernel(func(_, _ string) ([]message, error) {
		interrupt()
		return []message{stdout("2\n")}, nil
	}).rerun(ctx, ".")
	assert.ErrorContains(t, err, "interrupted")
	assert.Equal(t, before, snapshot(t))

	t.Run("the test cannot be generated", func(t *testing.T) {
		t.Setenv("PATH", "")
		out, err := always(stdout("2\n")).rerun(t.Context(), ".")
		assert.Error(t, err)
		assert.Contains(t, out, "the go command is not in PATH")
		assert.Equal(t, before, snapshot(t))
	})

	out, err := always(stdout("2\n")).rerun(t.Context(), ".")
	require.NoError(t, err)
	assert.Equal(t, "n.ipynb: cell 1 changed\nwrote n-test/\n", out)
	_, err = nbtest.Check("n.ipynb")
	assert.NoError(t, err)
}
