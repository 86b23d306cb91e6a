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
		class/d.ipynb class/e.zip class/.git/hw.ipynb deep/a/week1/hw.ipynb deep/b/week1/hw.ipynb`) {
		writeNotebook(t, name)
	}

	for args, want := range map[string]string{
		"class": "a=class/a/hw.ipynb b=class/b/Copy.ipynb c=class/c/hw.ipynb d=class/d.ipynb e=class/e.zip",

		"class/a":                   "a=class/a/hw.ipynb",
		"class/a/ class/a/hw.ipynb": "a=class/a/hw.ipynb",
		"class/d.ipynb gone":        "d=class/d.ipynb gone=gone/hw.ipynb",
		"deep/a/week1 deep/b/week1": "a=deep/a/week1/hw.ipynb b=deep/b/week1/hw.ipynb",
	} {
		entries, err := findSubmissions("course/hw.ipynb", strings.Fields(args))
		require.NoError(t, err)

		var got []string
		for _, e := range entries {
			got = append(got, e.student+"="+e.given)
		}
		assert.Equal(t, want, strings.Join(got, " "), args)
	}
}
