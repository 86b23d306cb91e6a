package handout

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// The teacher's notebook has the word SECRET in every place that can hold a solution. The golden
// copy also pins the digest, by which later releases recognize an unedited copy.
func TestCopyKeepsOnlyWhatStudentsNeed(t *testing.T) {
	out := filepath.Join(t.TempDir(), "student.ipynb")
	r, err := Write("testdata/teacher.ipynb", out)
	require.NoError(t, err)

	require.Equal(t, 3, r.Copies[0].Removed)
	require.NotContains(t, read(t, out), "SECRET")
	require.Equal(t, read(t, "testdata/student.ipynb"), read(t, out))
}
