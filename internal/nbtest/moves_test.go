package nbtest

import (
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFindMoves(t *testing.T) {
	enterNewModule(t)
	for source, want := range map[string]string{
		"!mv /inbox/a data":                         `"/inbox/a"`,
		"%%sh\ncd data && mv -f ~/in/*.csv b .":     `"~/in/*.csv"`,
		"%%\nos.Rename(`/inbox/a`, `a`)":            `"/inbox/a"`,
		"!mv /inbox/a /done 2> /dev/null":           "",
		"!mv -t /done /inbox/a b":                   "",
		"%%sh\ncd /done\nmv /inbox/a .":             "",
		"!tar xf a.tar && mv a b > /dev/null":       "none",
		"%%sh\n# test: skip\nmv /inbox/a .":         "none",
		"%%sh\n# test: in place\nmv /inbox/a .":     "none",
		"func unused() { os.Rename(`/in/a`, `a`) }": "none",
	} {
		writeNotebook(t, "n.ipynb", unrun(source))
		write(t, "n.ipynb")

		got := "none"
		if match := regexp.MustCompile(`Moved: +\[\]string\{(.*)\}`).FindStringSubmatch(
			readFile(t, "n-test/"+testFile)); match != nil {
			got = match[1]
		}
		assert.Equal(t, want, got, source)
	}
}

func TestAMovedFileIsNotLost(t *testing.T) {
	enterNewModule(t)
	inbox := t.TempDir()
	t.Setenv("TMPDIR", t.TempDir())
	t.Setenv("INBOX", inbox)
	writeFile(t, inbox+"/a", "only copy")
	require.NoError(t, os.Chtimes(inbox+"/a", time.Time{}, time.Unix(1e9, 0)))

	writeNotebook(t, "plain.ipynb", ran("!mv $INBOX/a here", ""))
	write(t, "plain.ipynb")
	_, out := goTest("./plain-test")
	assert.Regexp(t, `(?s)would move \S+/a into.*// test: in place.*FAIL`, out)
	require.FileExists(t, inbox+"/a")

	writeNotebook(t, "loop.ipynb", ran("!for f in $INBOX/*; do mv $f here; done", ""))
	write(t, "loop.ipynb")
	_, out = goTest("./loop-test")
	match := regexp.MustCompile(`(?s)move back (\S+/here),.*FAIL`).FindStringSubmatch(out)
	require.NotNil(t, match, out)
	assert.Equal(t, "only copy", readFile(t, match[1]))
}
