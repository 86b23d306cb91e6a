package compression_test

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/record"
	_ "logbook/engine/record/compression"
)

// A program's tests can use every codec both inside and outside synctest bubbles.
func TestCodecsWorkAcrossBubbles(t *testing.T) {
	value := bytes.Repeat([]byte("delayed by 21 minutes "), 100)
	for _, codec := range []record.Compression{record.Gzip, record.Snappy, record.LZ4, record.Zstd} {
		roundTrip := func(t *testing.T) {
			frames, err := record.V2.AppendFrames(nil, []record.Record{{Value: value, Timestamp: time.UnixMilli(1e12)}}, record.Encoding{Compression: codec})
			require.NoError(t, err)
			require.Less(t, len(frames), len(value))
			var it record.Iterator
			_, err = it.Parse(record.V2, frames)
			require.NoError(t, err)
			require.True(t, it.Next(), "%v", it.Err())
			require.Equal(t, value, it.Record().Value)
		}
		t.Run(codec.String(), func(t *testing.T) {
			for range 5 { // a sync.Pool may drop what it is given
				synctest.Test(t, roundTrip)
				synctest.Test(t, roundTrip)
				roundTrip(t)
			}
		})
	}
}
