package track

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTextHasNoOutputsAndKeepsItsEdits(t *testing.T) {
	const (
		page   = "tutorials/04-segments/README.md"
		source = "```go\na\n```\n\n<details><summary>Output</summary>\n\n```output\n1\n```\n\n<!-- one run -->\n1\n" +
			"<!-- /one run -->\n\n</details><!-- /output -->\n\n```go quote\nb\n```\n\n```go\nc\n```\n"
		want = " -->\n\n`make cells N=04 CELL=1`\n\n```go\na\n```\n\n```go quote\nb\n```\n\n" +
			"`make cells N=04 CELL=2`\n\n```go\nc\n```\n"
	)
	root := t.TempDir()
	require.NoError(t, os.CopyFS(root, fstest.MapFS{page: {}}))
	file := filepath.Join(root, TextFile("04-segments"))
	start := func() string {
		_, err := Start(root)
		require.NoError(t, err)
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		return string(data)
	}

	start()
	require.NoError(t, os.WriteFile(filepath.Join(root, page), []byte(source), 0o600))
	fresh := start()
	assert.True(t, strings.HasSuffix(fresh, want), fresh)

	for _, name := range []string{"04", "lessons/04", "lessons/04-segments.md"} {
		require.NoError(t, os.WriteFile(file, []byte(fresh+"edit"), 0o600))
		assert.Equal(t, fresh+"edit", start())

		restored, err := Reset(root, name, time.Unix(0, 0))
		require.NoError(t, err)
		assert.Equal(t, []string{"mine/lessons/04-segments.md"}, restored)
		assert.Equal(t, fresh, start())
	}
}
