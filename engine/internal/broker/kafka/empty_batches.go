package kafka

import (
	"encoding/binary"
	"time"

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

// fillWithoutEmptyEnd answers a fetch of one partition, but never with only empty batches. It waits
// for a record behind them. If none comes, it says that the log ends at the fetch offset, which for
// this consumer it does.
func (x *fetchRequest) fillWithoutEmptyEnd() {
	asked := x.want.Partitions[0].Offset
	deadline := time.Now().Add(time.Duration(x.q.MaxWaitMillis) * time.Millisecond)

	got := x.readLogs()
	for f := &got[0]; f.Err == nil && f.Format == record.V2 && hasOnlyEmptyBatches(f.Frames); f = &got[0] {
		x.want.Partitions[0].Offset = f.Next
		x.want.Release(int64(len(f.Frames)))
		f.Free()

		x.q.MaxWaitMillis = int32(max(0, time.Until(deadline).Milliseconds()))
		got = x.readLogs()
	}
	x.fillResponse(got)

	at := x.positions[0]
	rp := &x.r.Topics[at.topic].Partitions[at.partition]
	if x.want.Partitions[0].Offset > asked && rp.ErrorCode == 0 && len(rp.RecordBatches) == 0 {
		rp.HighWatermark, rp.LastStableOffset = asked, asked
	}
}

func hasOnlyEmptyBatches(batches []byte) bool {
	for rest := batches; len(rest) > 0; {
		start, end := findEmptyBatch(rest)
		if start > 0 {
			return false
		}
		rest = rest[end:]
	}
	return len(batches) > 0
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
