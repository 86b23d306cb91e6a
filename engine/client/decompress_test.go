package client_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/record"
	_ "logbook/engine/record/compression"
	"logbook/engine/server/servertest"
	"logbook/engine/stream"
)

func TestFetchCompressedBatches(t *testing.T) {
	w, err := servertest.Start(t.TempDir(), 1, nil)
	require.NoError(t, err)
	defer w.Close()
	transport := dial(t, client.Options{}, w.Addresses()...).Stream().Transport()
	produce := func(name string, codec record.Compression, batches ...[]record.Record) stream.Partition {
		p := stream.Partition{Topic: name}
		_, err := transport.CreateTopic(t.Context(), stream.Topic{Name: name, Partitions: 1})
		require.NoError(t, err)
		for _, batch := range batches {
			_, err := transport.Produce(stream.WithCompression(t.Context(), codec), p, stream.AcksDefault, batch)
			require.NoError(t, err)
		}
		return p
	}
	now := time.UnixMilli(time.Now().UnixMilli())
	for _, codec := range []record.Compression{record.Gzip, record.Snappy, record.LZ4, record.Zstd} {
		var batches [6][]record.Record
		var want []record.Record
		for i := range 12 {
			r := record.Record{Offset: int64(i), Timestamp: now, Value: fmt.Appendf(nil, "%01000d", i)}
			if i%2 == 0 {
				r.Key, r.Headers = []byte{}, []record.Header{{Key: "h", Value: fmt.Append(nil, i)}, {Key: "null"}}
			}
			batches[i/2], want = append(batches[i/2], r), append(want, r)
		}
		p := produce(codec.String(), codec, batches[:]...)
		var got []record.Record
		for offset := int64(1); offset < 12; {
			f, err := transport.Fetch(t.Context(), stream.Fetch{Partition: p, Offset: offset, MaxBytes: 1500})
			require.NoError(t, err)
			require.Greater(t, f.NextOffset, offset)
			assert.LessOrEqual(t, len(f.Records), 4, "the limit applies after decompression")
			assert.Equal(t, codec, f.Compression)
			got, offset = append(got, f.Records...), f.NextOffset
		}
		assert.Equal(t, fmt.Sprint(want[1:]), fmt.Sprint(got))
		assert.Nil(t, got[0].Key)
		assert.NotNil(t, got[1].Key)
		assert.Equal(t, want[2].Headers, got[1].Headers)
	}

	p := produce("huge", record.Zstd, make([]record.Record, 150_000))
	f, err := transport.Fetch(t.Context(), stream.Fetch{Partition: p})
	require.NoError(t, err)
	assert.Less(t, len(f.Records), 150_000, "a batch that expands too far is cut short")
	assert.EqualValues(t, len(f.Records), f.NextOffset)
}
