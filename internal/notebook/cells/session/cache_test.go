package session

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCacheKeepsWhatWasUsedLastWithinItsLimit(t *testing.T) {
	const limit = 7 << 20 // for three entries
	cache, output := t.TempDir(), filepath.Join(t.TempDir(), "out")
	open := func(n int) *entry {
		e, err := openEntry(cache, limit, mainFile, fmt.Sprint(n))
		require.NoError(t, err)
		return e
	}

	for n := range 5 {
		e := open(n)
		require.NoError(t, os.WriteFile(output, make([]byte, 1<<20), 0o600))
		require.NoError(t, e.store(output))
		require.NoError(t, os.Chtimes(filepath.Dir(e.source), time.Time{}, time.Unix(int64(n+1), 0)))
		open(0)

		var size int64
		for _, dir := range infos(cache) {
			for _, f := range infos(filepath.Join(cache, dir.Name())) {
				size += f.Size()
			}
		}
		assert.LessOrEqual(t, size, int64(limit))
	}

	for _, n := range []int{0, 4, 1} {
		e := open(n)
		require.NoError(t, e.restore(output))
		assert.Equal(t, n != 1, e.restored != nil, n)
	}

	require.NoError(t, os.WriteFile(output, make([]byte, limit), 0o600))
	assert.ErrorContains(t, open(0).store(output), "too many")
}
