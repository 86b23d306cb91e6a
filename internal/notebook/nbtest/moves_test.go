package nbtest

import (
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAMovedFileIsNotLost(t *testing.T) {
	enterNewModule(t)
	inbox := t.TempDir()
	t.Setenv("TMPDIR", t.TempDir())
	t.Setenv("INBOX", inbox)
	writeFile(t, inbox+"/a", "only copy")
	require.NoError(t, os.Chtimes(inbox+"/a", time.Time{}, time.Unix(1e9, 0)))

	writeNotebook(t, "plain.ipynb", ran("!mv $INBOX/a here", ""))
	write(t, "plain.ipynb")
	_, out := goTest(".", "./plain-test")
	assert.Regexp(t, `(?s)would move \S+/a into.*// test: in place.*FAIL`, out)
	require.FileExists(t, inbox+"/a")

	writeNotebook(t, "loop.ipynb", ran("!for f in $INBOX/*; do mv $f here; done", ""))
	write(t, "loop.ipynb")
	_, out = goTest(".", "./loop-test")
	match := regexp.MustCompile(`(?s)move back (\S+/here),.*FAIL`).FindStringSubmatch(out)
	require.NotNil(t, match, out)
	assert.Equal(t, "only copy", readFile(t, match[1]))
}
