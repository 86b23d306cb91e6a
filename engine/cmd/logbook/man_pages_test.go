package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestManPages(t *testing.T) {
	t.Setenv("LOGBOOK_BROKERS", "")
	dir := filepath.Join(t.TempDir(), "man pages")
	root := rootCommand()
	root.SetArgs([]string{"man-pages", dir})
	require.NoError(t, root.Execute())
	page, err := os.ReadFile(filepath.Join(dir, "logbook-topic-create.1"))
	require.NoError(t, err)
	assert.Contains(t, string(page), `\fB--partitions\fP`)
	assert.FileExists(t, filepath.Join(dir, "logbook.1"))
	assert.NoFileExists(t, filepath.Join(dir, "logbook-man-pages.1"))
}
