package workbench

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/txntest"
	"logbook/engine/record"
	"logbook/engine/stream"
)

func TestExportIsCompleteOrFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, path := openMemory(t), filepath.Join(t.TempDir(), "t.jsonl")
		h, err := log.CreateTopic(t.Context(), "t", 1, nil)
		require.NoError(t, err)
		open := txntest.Start(t, log.Transport(), "refunds", 10*time.Minute)
		open.Append(stream.Partition{Topic: "t"}, record.Record{})
		_, err = h.AppendTo(t.Context(), 0, make([]record.Record, 9)...)
		require.NoError(t, err)

		_, err = Export(t.Context(), log, "t", path, Query{})
		require.ErrorIs(t, err, ErrIncomplete)
		assert.ErrorContains(t, err, `transactional ID "refunds"`)
		assert.NoFileExists(t, path)

		time.AfterFunc(5*time.Second, func() { open.End(true) })
		result, err := Export(t.Context(), log, "t", path, Query{})
		require.NoError(t, err)
		assert.Equal(t, ExportResult{Path: path, Records: 10}, result)
	})
}
