package grading

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFindSubmissions(t *testing.T) {
	t.Chdir(t.TempDir())
	for name := range strings.FieldsSeq(`class/a/hw.ipynb class/b/Copy.ipynb class/c/notes.txt
		class/d.ipynb class/e.zip class/.git/hw.ipynb deep/a/week1/hw.ipynb deep/b/week1/hw.ipynb
		flat/ann.ipynb flat/hw.ipynb mixed/hw.ipynb mixed/ann/hw.ipynb nested/a/hw/hw.ipynb nested/a/x.ipynb
		one/hw.ipynb one/hw-Copy1.ipynb one/week2.ipynb one/.ipynb_checkpoints/hw-checkpoint.ipynb
		clone/hw.ipynb clone/go.mod clone/old.ipynb course/week2.ipynb`) {
		writeNotebook(t, name, stubOf("a()"))
	}
	writeNotebook(t, "one/notes.ipynb", "func b() {}")
	a, err := Load(writeNotebook(t, "course/hw.ipynb", stubOf("a()"), checkOf("a()")))
	require.NoError(t, err)

	for args, want := range map[string]string{
		"class": "a=class/a/hw.ipynb b=class/b/Copy.ipynb c=class/c/hw.ipynb d=class/d.ipynb e=class/e.zip",

		"class/a":                   "a=class/a/hw.ipynb",
		"class/a/ class/a/hw.ipynb": "a=class/a/hw.ipynb",
		"class/d.ipynb gone":        "d=class/d.ipynb gone=gone/hw.ipynb",
		"deep/a/week1 deep/b/week1": "a=deep/a/week1/hw.ipynb b=deep/b/week1/hw.ipynb",

		"flat":                         "ann=flat/ann.ipynb hw=flat/hw.ipynb",
		"flat/ann.ipynb flat/hw.ipynb": "ann=flat/ann.ipynb hw=flat/hw.ipynb",
		"mixed":                        "ann=mixed/ann/hw.ipynb hw=mixed/hw.ipynb",
		"nested":                       "a=nested/a/hw/hw.ipynb x.ipynb",
		"one":                          "one=one/hw.ipynb hw-Copy1.ipynb",
		"clone":                        "clone=clone/hw.ipynb old.ipynb",
	} {
		entries, err := a.findSubmissions(strings.Fields(args))
		require.NoError(t, err)

		var got []string
		for _, e := range entries {
			got = append(got, e.student+"="+e.given)
			got = append(got, e.others...)
		}
		assert.Equal(t, want, strings.Join(got, " "), args)
	}
}

func TestClassOfOneGetsNoNote(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeNotebook(t, dir+"/class/ann/hw.ipynb", stubOf("a()"))
	a, err := Load(writeNotebook(t, dir+"/hw.ipynb", stubOf("a()"), checkOf("a()")))
	require.NoError(t, err)

	entries, err := a.findSubmissions([]string{dir + "/class"})
	require.NoError(t, err)
	require.Len(t, entries, 1)
	assert.Empty(t, entries[0].note)
}
