package main

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSamplesFileCollectsStarts(t *testing.T) {
	path := filepath.Join(t.TempDir(), "samples.json")
	for _, value := range []float64{1.5, 2} {
		starts, err := readSamples(path)
		require.NoError(t, err)
		next := samples{}
		next.add("rate", ours, value)
		require.NoError(t, writeSamples(path, append(starts, next)))
	}

	starts, err := readSamples(path)
	require.NoError(t, err)
	assert.Equal(t, []samples{{"rate": {ours: {1.5}}}, {"rate": {ours: {2}}}}, starts)
}
