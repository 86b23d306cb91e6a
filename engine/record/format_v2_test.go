package record_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
)

func TestCorrectTimesUndoesStampBatches(t *testing.T) {
	at := time.UnixMilli(978310020000)
	for _, codec := range []record.Compression{record.None, record.Gzip} {
		batch, err := record.V2.AppendFrames(nil, []record.Record{{Timestamp: at.Add(time.Second)}, {Timestamp: at}}, record.Encoding{Compression: codec})
		require.NoError(t, err)
		before := bytes.Clone(batch)
		record.StampBatches(batch, at.Add(time.Hour))
		require.NotEqual(t, before, batch)
		require.NoError(t, record.CorrectTimes(batch))
		assert.Equal(t, before, batch)
		assert.Error(t, record.CorrectTimes(batch[:40]), "truncated batch")
	}
}
