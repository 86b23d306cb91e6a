package lesson

import (
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/lab"
	"logbook/engine/record"
	_ "logbook/engine/record/compression"
)

// With -v, this test prints the figures of "Compression" in docs/embed.md.
func TestL16_CompressionNeedsBatches(t *testing.T) {
	bytesPerRecord := func(flights int, codec record.Compression) int {
		encoding := record.Encoding{Compression: codec}
		batch := lab.Must(record.V2.AppendFrames(nil, lab.Departures(0, flights), encoding))
		t.Logf("batch of %3d, %s: %d bytes per record", flights, codec, len(batch)/flights)
		return len(batch) / flights
	}

	one := bytesPerRecord(1, record.None)
	ten := bytesPerRecord(10, record.None)
	hundred := bytesPerRecord(100, record.None)
	require.Equal(t, []int{162, 109, 104}, []int{one, ten, hundred})

	// The exact compressed sizes depend on the codec's version.
	for _, codec := range []record.Compression{record.Gzip, record.Zstd} {
		require.Greater(t, bytesPerRecord(1, codec), one,
			"control: %s makes a single flight larger", codec)
		require.Less(t, bytesPerRecord(10, codec), ten*2/3, codec)
		require.Less(t, bytesPerRecord(100, codec), hundred/3, codec)
	}
}
