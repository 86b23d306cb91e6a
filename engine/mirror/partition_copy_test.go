package mirror_test

import (
	"bytes"
	"crypto/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

func TestCompressionAndBatchLimit(t *testing.T) {
	t.Parallel()
	eachRoute(t, func(t *testing.T, from, to *opener.Log, name string) {
		h := createTopic(t, from.Client, name, topic.Settings{"max.message.bytes": "10000"})
		for i := range 20 {
			value := bytes.Repeat([]byte("x"), 2000)
			_, _ = rand.Read(value[:1000])
			if i == 10 {
				value = make([]byte, 100_000) // exceeds the topic's size limit until it is compressed
			}
			_, err := h.Append(stream.WithCompression(t.Context(), record.Zstd), record.Record{Value: value})
			require.NoError(t, err)
		}
		copyAndVerify(t, from.Client, to.Client, name)
		f, err := to.Transport().Fetch(t.Context(), stream.Fetch{Partition: stream.Partition{Topic: name}})
		require.NoError(t, err)
		assert.Equal(t, record.Zstd, f.Compression)
	})
}

func TestRecordWithoutATimestampIsNotExpired(t *testing.T) {
	t.Parallel()
	for millis, warnings := range map[int64]int{-1: 0, 0: 1} {
		source, target := directory(t), directory(t)
		r := record.Record{Value: []byte("v"), Timestamp: time.UnixMilli(millis)}
		createTopic(t, source.Client, "t", topic.Settings{"retention.ms": "7d"}, r)
		assert.Len(t, copyAndVerify(t, source.Client, target.Client, "t").Warnings, warnings, millis)
	}
}
