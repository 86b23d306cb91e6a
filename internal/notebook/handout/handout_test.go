package handout

import (
	"encoding/json"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

type object = map[string]any

func code(source string, tags ...string) object {
	return object{"cell_type": "code", "source": source, "metadata": object{"tags": tags}}
}

func prose(source string) object { return object{"cell_type": "markdown", "source": source} }

const (
	stubCode     = `func double(n int) int { panic(lab.YourTurn("write double")) }`
	solutionCode = "func double(n int) int { return SECRET }"
)

func book(cells ...object) string {
	data, _ := json.Marshal(object{"nbformat": 4, "nbformat_minor": 4, "cells": cells})
	return string(data)
}

var (
	exercise = book(code(stubCode), code(solutionCode, "solution"))
	lecture  = book(prose("# Logs"), code("%%\nfmt.Println(1)"))
)

// enter changes to a new directory with the given files. The text "-> PATH" makes a link.
func enter(t *testing.T, files map[string]string) {
	t.Chdir(t.TempDir())
	for name, text := range files {
		write(t, name, text)
	}
}

func write(t *testing.T, name, text string) {
	require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
	if target, ok := strings.CutPrefix(text, "-> "); ok {
		require.NoError(t, os.Symlink(target, name))
	} else {
		require.NoError(t, os.WriteFile(name, []byte(text), 0o644))
	}
}

func read(t *testing.T, name string) string {
	data, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(data)
}

// tree returns the entries below dir, with the contents of the files.
func tree(t *testing.T, dir string) map[string]string {
	entries := map[string]string{}
	require.NoError(t, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil {
			entries[path] = e.Type().String()
			if e.Type().IsRegular() {
				entries[path] = read(t, path)
			}
		}
		return err
	}))
	return entries
}

func requireRefusal(t *testing.T, in, out, want string) {
	t.Helper()
	before := tree(t, ".")
	_, err := Write(t.Context(), in, out)
	require.ErrorContains(t, err, want)
	require.Equal(t, before, tree(t, "."), "a refusal writes nothing")
}

func TestWriteFile(t *testing.T) {
	for out, want := range map[string]string{
		"copy.ipynb":       "copy.ipynb",
		"new/a b/c.IPYNB":  "new/a b/c.IPYNB",
		"new":              "new/ex.ipynb",
		"old/":             "old/ex.ipynb",
		"linked/new.ipynb": "linked/new.ipynb",
	} {
		enter(t, map[string]string{"ex.ipynb": "\uFEFF" + exercise, "old/data": "", "linked": "-> old"})
		r, err := Write(t.Context(), "ex.ipynb", out)
		require.NoError(t, err, out)
		assert.Equal(t, want, r.Copies[0].Path)
		assert.Contains(t, read(t, want), "YourTurn")
		assert.NotContains(t, read(t, want), "SECRET")
	}
}

func TestWriteDirectory(t *testing.T) {
	enter(t, map[string]string{
		"c/intro.ipynb":       lecture,
		"c/week 1/ex.ipynb":   exercise,
		"c/linked.ipynb":      "-> ../private/ex.ipynb",
		"c/all-tagged.ipynb":  book(code(solutionCode, "solution")),
		"c/solution.go":       solutionCode,
		"c/private":           "-> ../private",
		"private/ex.ipynb":    exercise,
		"c/week 1/._ex.ipynb": "SECRET",

		"c/week 1/ex-test/notebook_test.go":               solutionCode,
		"c/week 1/.ipynb_checkpoints/ex-checkpoint.ipynb": book(code(solutionCode)),
	})
	leftOut := []string{
		"c/all-tagged.ipynb", "c/private", "c/solution.go",
		"c/week 1/._ex.ipynb", "c/week 1/.ipynb_checkpoints", "c/week 1/ex-test",
	}

	for _, changed := range []bool{true, false} {
		r, err := Write(t.Context(), "c", "c/out")
		require.NoError(t, err)
		assert.Equal(t, leftOut, r.LeftOut)
		assert.Empty(t, r.Unchecked)
		for _, c := range r.Copies {
			assert.Equal(t, changed, c.Changed, c.Path)
		}

		files := tree(t, "c/out")
		want := []string{
			"c/out", "c/out/intro.ipynb", "c/out/linked.ipynb", "c/out/week 1", "c/out/week 1/ex.ipynb",
		}
		assert.Equal(t, want, slices.Sorted(maps.Keys(files)))
		for path, text := range files {
			assert.NotContains(t, text, "SECRET", path)
		}
	}

	// The copy of a renamed notebook, and the traces of a trial, stay and are reported.
	require.NoError(t, os.Rename("c/intro.ipynb", "c/00.ipynb"))
	write(t, "c/out/week 1/ex-test/notebook_test.go", solutionCode)
	r, err := Write(t.Context(), "c/", "c/out")
	require.NoError(t, err)
	assert.Equal(t, []string{"c/out/intro.ipynb", "c/out/week 1/ex-test"}, r.Unchecked)

	// A solved copy below the input is not handed out.
	const solved = "c/out/week 1/ex.ipynb"
	write(t, solved, strings.Replace(read(t, solved), "panic(", "SECRET(", 1))
	write(t, "link", "-> c")
	r, err = Write(t.Context(), "link", "next")
	require.NoError(t, err)
	assert.Len(t, r.Copies, 3)
	assert.Contains(t, r.LeftOut, "link/out")
}

func TestWriteReplacesOnlyUneditedCopies(t *testing.T) {
	for name, c := range map[string]struct {
		old, new string
		edited   bool
	}{
		"unchanged":     {"", "", false},
		"run":           {`"outputs": []`, `"outputs": [{"text": "SECRET"}]`, false},
		"empty cell":    {`"cells": [`, `"cells": [{"cell_type": "code", "source": []},`, false},
		"line endings":  {"\n", "\r\n", false},
		"answered":      {"panic", "return", true},
		"note added":    {`"cells": [`, `"cells": [{"cell_type": "markdown", "source": "Hm"},`, true},
		"tag added":     {`"metadata": {}`, `"metadata": {"tags": ["mine"]}`, true},
		"type switched": {`"code"`, `"raw"`, true},
	} {
		t.Run(name, func(t *testing.T) {
			enter(t, map[string]string{"in/b.ipynb": exercise})
			_, err := Write(t.Context(), "in", "out")
			require.NoError(t, err)

			require.Contains(t, read(t, "out/b.ipynb"), c.old)
			write(t, "out/b.ipynb", strings.ReplaceAll(read(t, "out/b.ipynb"), c.old, c.new))
			write(t, "in/b.ipynb", strings.ReplaceAll(exercise, "double", "twice"))
			write(t, "in/a.ipynb", exercise)
			if c.edited {
				requireRefusal(t, "in", "out", "out/b.ipynb has been edited")
				return
			}

			_, err = Write(t.Context(), "in", "out")
			require.NoError(t, err)
			assert.Contains(t, read(t, "out/b.ipynb"), "twice")
			assert.NotContains(t, read(t, "out/b.ipynb"), "SECRET")
		})
	}
}

func TestWriteRefuses(t *testing.T) {
	const none, foreign = `has no cell tagged "solution"`, "is not a copy that this command wrote"
	const a, b = "in/a.ipynb", "in/b.ipynb"

	for name, c := range map[string]struct{ in, out, file, text, want string }{
		"missing input":      {"nothing", "out", b, lecture, "no such file"},
		"empty output":       {a, "", b, lecture, "path is empty"},
		"same file":          {a, "./in/../in/a.ipynb", b, lecture, "is the input"},
		"own directory":      {a, "in", b, lecture, "is the input"},
		"link to the input":  {a, "l.ipynb", "l.ipynb", "-> " + a, "is the input"},
		"same directory":     {"in", "l", "l", "-> in", "is the input"},
		"another input":      {"in", ".", "in/in/a.ipynb", exercise, "in/a.ipynb is the input"},
		"dangling link":      {a, "l.ipynb", "l.ipynb", "-> nothing", "not a regular file"},
		"another notebook":   {a, b, b, exercise, foreign},
		"another file":       {a, b, b, "notes", foreign},
		"directory to file":  {"in", "out.ipynb", b, lecture, "must be one too"},
		"file in the way":    {"in", "out", "out", "", "must be one too"},
		"no solution":        {b, "out", b, lecture, none},
		"only solutions":     {b, "out", b, book(code("x", "solution")), "every cell"},
		"only lectures":      {"l", "out", "l/b.ipynb", lecture, none},
		"no notebooks":       {"l", "out", "l/data", "", none},
		"untagged exercise":  {"in", "out", b, book(code("%%\nlab.Grade(f)")), b + " " + none},
		"untagged test":      {"in", "out", b, book(code("%test\nfunc TestF() {}")), none},
		"redeclaration":      {"in", "out", b, book(code("func f() {}"), code("func f() { g() }")), none},
		"named for answers":  {"in", "out", "in/Solutions/b.ipynb", lecture, none},
		"truncated":          {"in", "out", b, exercise[:30], "cannot read " + b},
		"nbformat 3":         {"in", "out", b, `{"nbformat": 3, "worksheets": []}`, "nbformat is 3"},
		"not UTF-8":          {"in", "out", b, strings.Replace(exercise, "write", "\xe9", 1), "UTF-8"},
		"tags as one string": {"in", "out", b, strings.Replace(exercise, `["solution"]`, `"solution"`, 1), "tags"},
	} {
		t.Run(name, func(t *testing.T) {
			enter(t, map[string]string{a: exercise, c.file: c.text})
			requireRefusal(t, c.in, c.out, c.want)
		})
	}
}

func TestFailedWriteLeavesNothing(t *testing.T) {
	// The last directory cannot be created, after the other copies have been prepared.
	enter(t, map[string]string{
		"in/a.ipynb": exercise, "in/b/c/d.ipynb": exercise, "in/z/e.ipynb": exercise, "out/z": "-> gone",
	})
	requireRefusal(t, "in", "out", "out/z")
}
