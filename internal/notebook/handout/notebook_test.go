package handout

import (
	"testing"

	"logbook/internal/notebook/ipynb"

	"github.com/stretchr/testify/require"
)

// The teacher's notebook has the word SECRET in every place that can hold a solution. The golden
// copy also pins the digest, by which later releases recognize an unedited copy.
func TestCopyKeepsOnlyWhatStudentsNeed(t *testing.T) {
	n, err := ipynb.Read("testdata/teacher.ipynb")
	require.NoError(t, err)
	c, err := newCopy(n, "in", "out")
	require.NoError(t, err)

	require.Equal(t, 3, c.Removed)
	require.NotContains(t, string(c.data), "SECRET")
	require.Equal(t, read(t, "testdata/student.ipynb"), string(c.data))
}
