package server

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/service"
)

func TestBatchReplyHasOnlyWhatTheClientCanRead(t *testing.T) {
	batch := func(producer int64) []byte {
		data, err := record.V2.AppendFrames(nil, []record.Record{{Value: make([]byte, 1000)}}, record.Encoding{
			Timestamp: time.UnixMilli(1), Compression: record.Gzip, Producer: &record.Producer{ID: producer}, Transactional: true,
		})
		require.NoError(t, err)
		return data
	}
	f := service.Fetched{Format: record.V2, Frames: slices.Concat(batch(1), batch(2))}
	for codecs, want := range map[string]bool{"": false, "lz4,zstd": false, "gzip": true, "brotli,gzip": true} {
		r, ok := buildBatchReply(0, f, codecs)
		require.Equal(t, want, ok, codecs)
		if ok {
			assert.Equal(t, f.Frames, r.Batches)
			assert.Equal(t, "gzip", r.Compression)
		}
	}
	f.Aborted = []commitlog.Transaction{{ProducerID: 1, Last: 9, Aborted: true}}
	r, _ := buildBatchReply(0, f, "gzip")
	assert.Equal(t, batch(2), r.Batches)
}
