package lesson

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/lab"
	"logbook/engine/record"
)

func TestL01_LengthsDetectEveryIncompleteFrame(t *testing.T) {
	frame := encodeFrame(flight)
	for n := range len(frame) {
		require.Equal(t, "rejected", readValue(record.V1, frame[:n]), "the first %d bytes", n)
	}

	header := frame[:len(frame)-len(flight.Value)]
	be.PutUint32(header[len(header)-4:], 0) // change value_length to match what is left
	require.Empty(t, readValue(record.V1, header), "control: without the true length")
}

func appendVarint(b []byte, n int) []byte { return append(b, varint(int64(n))...) }

func appendBytes(b, field []byte) []byte {
	if field == nil {
		return appendVarint(b, -1)
	}
	return append(appendVarint(b, len(field)), field...)
}

// encodeByHand encodes records, which must be in timestamp order, as one Kafka batch.
func encodeByHand(records ...record.Record) []byte {
	first, last := records[0].Timestamp, records[len(records)-1].Timestamp
	body := be.AppendUint16(nil, 0)                           // attributes: no compression
	body = be.AppendUint32(body, uint32(len(records)-1))      // last offset delta
	body = be.AppendUint64(body, uint64(first.UnixMilli()))   // base timestamp
	body = be.AppendUint64(body, uint64(last.UnixMilli()))    // max timestamp
	body = append(body, bytes.Repeat([]byte{0xff}, 8+2+4)...) // three producer fields, all -1 (lesson 18)
	body = be.AppendUint32(body, uint32(len(records)))
	for i, r := range records {
		b := []byte{0}                                                  // attributes: unused
		b = appendVarint(b, int(r.Timestamp.Sub(first).Milliseconds())) // timestamp delta
		b = appendVarint(b, i)                                          // offset delta
		b = appendBytes(b, r.Key)
		b = appendBytes(b, r.Value)
		b = appendVarint(b, 0) // number of record headers, which are optional name-value pairs
		body = appendBytes(body, b)
	}

	head := be.AppendUint64(nil, 0)                       // base offset
	head = be.AppendUint32(head, uint32(4+1+4+len(body))) // length of everything after this field
	head = be.AppendUint32(head, 0)                       // leader epoch (lesson 10)
	head = append(head, 2)                                // "magic": the format version
	head = be.AppendUint32(head, checksum(body))
	return append(head, body...)
}

func TestL01_ANullKeyDiffersFromAnEmptyKey(t *testing.T) {
	null, empty := flight, flight
	null.Key, empty.Key = nil, []byte{}
	batch := lab.Must(record.V2.AppendFrames(nil, []record.Record{null, empty}, record.Encoding{}))
	require.Equal(t, encodeByHand(null, empty), batch)
	decoded := lab.Must(lab.Must(record.V2.Parse(batch)).Records())
	require.Nil(t, decoded[0].Key)
	require.NotNil(t, decoded[1].Key)

	require.Equal(t, encodeFrame(null), encodeFrame(empty), "control: without a length of -1")
}

// bytesPerRecord encodes 100 flights with the engine's encoder.
func bytesPerRecord(batchSize int, codec record.Compression) int {
	var file []byte
	flights := lab.Departures(0, 100)
	for batch := range slices.Chunk(flights, batchSize) {
		file = lab.Must(record.V2.AppendFrames(file, batch, record.Encoding{Compression: codec}))
	}
	return len(file) / len(flights)
}

func TestL01_CompressionNeedsBatches(t *testing.T) {
	require.Less(t, bytesPerRecord(100, record.Gzip), bytesPerRecord(100, record.None)/3)
	require.GreaterOrEqual(t, bytesPerRecord(1, record.Gzip), bytesPerRecord(1, record.None),
		"control: without batching")
}

func TestL01_OurBatchMatchesTheEnginesByteForByte(t *testing.T) {
	flights := lab.Departures(0, 100)
	require.Equal(t, lab.Must(record.V2.AppendFrames(nil, flights, record.Encoding{})), encodeByHand(flights...))
	require.Equal(t, lab.Must(record.V1.AppendFrames(nil, flights[:1], record.Encoding{})), encodeFrame(flights[0]))
}

func TestL01_AMatchingChecksumDoesNotMakeTheRecordsValid(t *testing.T) {
	const crcStart, crcEnd, keyLengthAt = 0x11, 0x15, 0x41 // see the hexdump
	batch := encodeBatch(flight)
	_, err := commitlog.ParseBatch(record.V2, batch, commitlog.Limits{})
	require.NoError(t, err, "control: without the malformed record")

	batch[keyLengthAt] = varint(63)[0] // longer than the record
	be.PutUint32(batch[crcStart:], checksum(batch[crcEnd:]))
	_, err = record.V2.Parse(batch)
	require.NoError(t, err)
	_, err = commitlog.ParseBatch(record.V2, batch, commitlog.Limits{})
	require.ErrorAs(t, err, new(*record.FrameError))
}
