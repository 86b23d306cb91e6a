package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSelectLessons(t *testing.T) {
	o := project(t, source)
	require.NoError(t, os.Mkdir(filepath.Join(o.root, "tutorials", "04-other"), 0o755))
	for name, want := range map[string][]string{"90": {"90-test"}, "4": {"04-other"}, "04-other": {"04-other"}, contentsName: nil} {
		got, err := o.selectLessons([]string{name})
		require.NoError(t, err)
		assert.Equal(t, want, got)
	}
	_, err := o.selectLessons([]string{"90", "91"})
	assert.ErrorContains(t, err, `"91"`)
}

func TestFlagsThatSkipANotebookAreRejected(t *testing.T) {
	root := project(t, source).root
	for _, c := range []struct {
		o                 options
		contents, starter bool
	}{
		{options{}, true, false},
		{options{check: true}, true, false},
		{options{run: true}, true, true},
		{options{check: true, run: true}, true, true},
		{options{test: true}, false, false},
		{options{test: true, run: true}, false, true},
		{options{sizes: true}, false, false},
		{options{terms: true, run: true}, false, false},
	} {
		c.o.root = root
		for name, handled := range map[string]bool{contentsName: c.contents, "experiment": c.starter} {
			_, err := c.o.selectLessons([]string{"90", name})
			if handled {
				assert.NoError(t, err, "%s, %+v", name, c.o)
			} else {
				assert.ErrorContains(t, err, "-check -run "+name, "%+v", c.o)
			}
		}
	}
}

func TestNewNotebookBecomesALesson(t *testing.T) {
	o := project(t, source)
	const book = `{"cells": [{"cell_type": "markdown", "source": "# 91 New"}, {"cell_type": "code", "source": "func main() {\n\tfmt.Println(1)\n}",
		"outputs": [{"output_type": "stream", "name": "stdout", "text": "1\n"}]}]}`
	for _, name := range []string{"91-new", "experiment", "Untitled"} {
		edit(t, o, o.notebookFile(name), book)
	}
	o.fromNotebook = true
	lessons, err := o.selectLessons(nil)
	require.NoError(t, err)
	require.Equal(t, []string{"90-test", "91-new"}, lessons)
	for _, o.fromNotebook = range []bool{true, false} {
		require.NoError(t, o.processLesson("91-new"))
	}
	test := read(t, o, "tutorials/91-new/lesson_test.go")
	for _, want := range []string{"\t\"fmt\"\n", "func cell01() {\n//line README.md:5\n\tfmt.Println(1)\n}", `Want: "1"`} {
		assert.Contains(t, test, want)
	}
	assert.NoError(t, checkListed([]string{"04-segments"}))
	assert.ErrorContains(t, checkListed([]string{"91-new"}), "tutorials/internal/course/course.go")
}
