package expect

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestDifference(t *testing.T) {
	stored := Output{Stdout: "a\n\nb", Displays: []string{"one", "two"}}
	for stdout, want := range map[string]string{
		"one\na\n\ntwo\nb\n\n":   "",
		"x\ra\r\n\nbone\ntwo\n":  "",
		"two\none\na\n\nb":       "line 1 of a picture or table",
		"one\ntwo\na\nb":         "line 2 of the output",
		"one\ntwo\na":            "got: nothing",
		"one\ntwo\na\n\nb\nmore": "want: nothing",
	} {
		got := stored.difference(Output{Stdout: stdout}.normalize(false), false)
		assert.Contains(t, got, want, stdout)
		assert.Equal(t, want == "", got == "", stdout)
	}
}

func TestChangedPictureShowsItsFirstDifferentLine(t *testing.T) {
	const picture = "broker 1  0:a\nbroker 2  0:a\nhigh watermark 1"
	for _, c := range []struct{ saved, old, now, want string }{
		{picture, "2  0:a", "2  0:b", "line 2 of a picture.*\n got: .broker 2  0:b.\nwant: .broker 2  0:a"},
		{picture, ":a", ":b", "line 1 of a picture.*\n got: .broker 1  0:b"},
		{picture, "broker 2  0:a\n", "", "line 2 of a picture.*\n got: .high watermark 1"},
		{"total 17", "17", "42", "line 1 of a picture.*\n got: .total 42.\nwant: .total 17"},
	} {
		stored := Output{Stdout: "before\nafter", Displays: []string{c.saved}}
		printed := "before\n" + strings.ReplaceAll(c.saved, c.old, c.now) + "\nafter\n"
		assert.Regexp(t, c.want, stored.difference(Output{Stdout: printed}, false))
	}
}

func TestSplitCharacter(t *testing.T) {
	const stored = "a\uFFFD\uFFFD\uFFFDb\naあ"
	for _, anyOrder := range []bool{false, true} {
		assert.Empty(t, diffLines("", stored, "a─b\naあ", anyOrder, sameLine))
		assert.NotEmpty(t, diffLines("", stored, "axyzb\naあ", anyOrder, sameLine))
	}
}

func TestScratchDirectoriesMatch(t *testing.T) {
	const lab = "/tmp/notebook-1/lab"
	for _, root := range []string{
		"/home/log/courses [2026]/logbook (1)/.build/lab",
		"/Users/A B/Library/Caches/logbook/lab",
		"/mnt/logbook/scratch",
	} {
		matches := func(saved, now string) bool {
			want := Output{Stderr: strings.ReplaceAll(saved, "@", root)}
			got := Output{Stderr: strings.ReplaceAll(now, "@", lab)}
			return want.difference(got.withLabOf(want, lab), false) == ""
		}
		for _, text := range []string{
			"@/log", "i/o error in @/log/0.log: bad", `dir="@/log"`, "mv /etc/a @/log @/b",
			"1/2 [@/log/log]", "a\nfile://@/log\n@/b",
		} {
			assert.True(t, matches(text, text), "%s in %s", root, text)
		}
		assert.False(t, matches("@/log", "@/other"), root)
		assert.False(t, matches("@/log/1", "@/log/2"), root)
		assert.False(t, matches("/etc/a is not @/log", "@/log"), root)
	}
}
