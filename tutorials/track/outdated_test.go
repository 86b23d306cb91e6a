package track

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/ipynb"
)

func TestEditedCopiesOfThisVersionAreNotOutdated(t *testing.T) {
	dir := newProject(t)
	created, err := Start(dir)
	require.NoError(t, err)
	for _, file := range created {
		edited := strings.Replace(readFile(t, dir, file), `"source": [`, `"source": ["my note",`, 1)
		require.True(t, ipynb.Edited([]byte(edited)), file)
		require.NoError(t, os.WriteFile(filepath.Join(dir, file), []byte(edited), 0o644))
	}
	assert.Empty(t, Outdated(dir))
}

func TestResettingAnOutdatedCopyKeepsTheBuildStep(t *testing.T) {
	_, answered := copyFrom12(t)
	dir := projectWith(t, map[string]string{"09-replication.ipynb": answered})
	_, err := Start(dir)
	require.NoError(t, err)
	code := filepath.Join(dir, mine, "replica", "replica.go")
	require.NoError(t, os.WriteFile(code, []byte("my replica"), 0o644))

	restored, err := Reset(dir, Outdated(dir)[0], time.Now())
	require.NoError(t, err)
	assert.Equal(t, []string{"mine/09-replication.ipynb"}, restored)
	assert.Equal(t, "my replica", readFile(t, code))
}
