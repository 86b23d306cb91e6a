package kafkadir_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/migrate/kafkadir"
)

func TestTakeOverNamesKafkasCorruptSegment(t *testing.T) {
	dir := unpack(t)
	segment := filepath.Join(dir, "files-zstd-0", "00000000000000000000.log")
	data, err := os.ReadFile(segment)
	require.NoError(t, err)
	data[70] ^= 1 // in the first batch's records
	require.NoError(t, os.WriteFile(segment, data, 0o600))

	d, err := kafkadir.Read(dir)
	require.NoError(t, err)
	_, _, err = kafkadir.TakeOver(d, t.TempDir(), 1, slog.New(slog.DiscardHandler))

	var corrupt *commitlog.CorruptionError
	require.ErrorAs(t, err, &corrupt)
	assert.Equal(t, segment, corrupt.File)
}
