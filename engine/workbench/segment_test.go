package workbench

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/commitlog"
)

func TestSegment(t *testing.T) {
	dir := t.TempDir()
	log, err := engine.Open(dir, engine.Options{})
	require.NoError(t, err)
	_, err = Load(t.Context(), log, "t", writeFile(t, "f.csv", flightsCSV), LoadOptions{})
	require.NoError(t, err)
	abortRecord(t.Context(), t, log.Client, "t")
	require.NoError(t, log.Close())

	partition := filepath.Join(dir, "topics", "t", "partition-000000")
	file := filepath.Join(partition, commitlog.SegmentName(0)+".log")
	data, err := os.ReadFile(file)
	require.NoError(t, err)
	for _, path := range []string{partition, file, writeFile(t, "copy.log", string(data))} {
		v, err := renderSegment(path, SegmentQuery{From: 2})
		require.NoError(t, err)
		assert.Regexp(t, `(?s)0-3 +4 .*transactional.*abort marker.*HNL`, v.text)
		assert.NotContains(t, v.text, "DTW")
	}
	data[1000] ^= 1
	v, err := renderSegment(writeFile(t, "corrupt.log", string(data)), SegmentQuery{})
	assert.ErrorAs(t, err, new(*commitlog.CorruptionError))
	assert.Contains(t, v.text, "DTW")
	_, err = renderSegment(dir, SegmentQuery{})
	assert.ErrorContains(t, err, "partition directory")
}
