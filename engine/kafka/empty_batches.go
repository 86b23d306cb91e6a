package kafka

import (
	"encoding/binary"

	"logbook/engine/record"
)

// withoutEmptyBatches leaves out the empty batches that compaction wrote, because kafka-go panics
// at two in a row. The last batch stays, so that the consumer's position advances past it.
//
// A shortened result is a copy, since writeBuffer sends the original bytes from their file.
func withoutEmptyBatches(batches []byte) []byte {
	var out []byte
	rest := batches
	for {
		start, end := findEmptyBatch(rest)
		if end == len(rest) {
			break
		}
		out = append(out, rest[:start]...)
		rest = rest[end:]
	}

	if len(rest) == len(batches) {
		return batches
	}
	return append(out, rest...)
}

// Positions in the header of a v2 record batch.
const (
	batchLengthAt     = 8
	batchLengthEnd    = 12 // the length counts the bytes from here on
	batchAttributesAt = 21
	batchCountAt      = 57
	batchHeaderSize   = 61
)

// findEmptyBatch returns the byte range of the first empty data batch, or an empty range at the end.
// The log must have verified the batches. Decoding their headers with record.V2.Describe would make
// a fetch of small batches a third slower.
func findEmptyBatch(batches []byte) (start, end int) {
	be := binary.BigEndian
	for ; start < len(batches); start = end {
		header := batches[start : start+batchHeaderSize : start+batchHeaderSize]
		end = start + batchLengthEnd + int(be.Uint32(header[batchLengthAt:]))
		if be.Uint32(header[batchCountAt:]) > 0 {
			continue
		}
		if !record.Attributes(be.Uint16(header[batchAttributesAt:])).Control() {
			break
		}
	}
	return start, end
}
