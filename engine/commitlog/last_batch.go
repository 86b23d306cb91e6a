package commitlog

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math/bits"
)

// This file judges an invalid batch that no intact batch follows. A crash leaves the bytes that
// were written, except that whole sectors and the end of the write may be zeros. Any other
// difference is corruption, and the batch may have been acknowledged.

// maxTrailingZeros is how many zeros a batch whose length field is corrupt is tried with.
const maxTrailingZeros = 4096

// minHoleBytes is the shortest run of zeros that counts as unwritten in a batch that extended its
// file. Such a write also changes the file's size, so the sector rule does not describe it.
const minHoleBytes = 16

// isLastBatchCorrupt reports whether no crash can explain the invalid batch. size is the result of
// firstBatchSize, and epoch is the leader epoch that the batch should have.
func (t *invalidTail) isLastBatchCorrupt(size int, epoch int32) bool {
	if len(t.data) < batchBodyAt {
		return false
	}
	if written := t.restoreHeader(epoch); written != nil {
		return !t.isStale() && !bytes.Equal(written, t.padded(0, len(written))) &&
			!t.lacksSector(len(written), written)
	}
	if size < batchBodyAt || size > t.size {
		return false
	}

	// One flipped bit shows what was written, and so which zeros belong to the batch.
	if written := t.restoreFirstBatch(size, epoch); written != nil {
		return !bytes.HasPrefix(written, t.data) && !t.lacksSector(size, written)
	}

	header := binary.BigEndian.AppendUint64(nil, uint64(t.next))
	present := min(size, len(t.data))
	if size == t.size && bytes.Contains(t.data[batchBodyAt:present], make([]byte, minHoleBytes)) {
		return false
	}

	// Four missing bytes can explain any checksum.
	zeros := size - present
	return zeros < crc32.Size && !t.lacksSector(present, header) && !mayLackEnd(t.padded(0, size), zeros)
}

// restoreHeader returns the invalid batch as it was written, if its checksum shows that only the
// fields before the checksum are damaged. Otherwise it returns nil.
func (t *invalidTail) restoreHeader(epoch int32) []byte {
	stored := binary.BigEndian.Uint32(t.data[batchCRCAt:])

	size := int(binary.BigEndian.Uint32(t.data[batchLengthAt:])) + batchEpochAt
	if size > batchBodyAt && size <= min(t.size, len(t.data)+maxTrailingZeros) &&
		crc32.Checksum(t.padded(batchBodyAt, size), castagnoli) == stored {
		return t.restoreFirstBatch(size, epoch)
	}

	// The length may be the damaged field. The batch then ends somewhere in the zeros that follow.
	sum := crc32.Checksum(t.data[batchBodyAt:], castagnoli)
	for size := len(t.data); size <= min(t.size, len(t.data)+maxTrailingZeros); size++ {
		if sum == stored {
			return t.restoreFirstBatch(size, epoch)
		}
		sum = crc32.Update(sum, castagnoli, []byte{0})
	}
	return nil
}

// isStale reports whether the invalid batch may be an earlier one, which some file systems show in
// a block that was allocated but never written.
func (t *invalidTail) isStale() bool {
	base := t.baseOffset(0)
	return base >= 0 && base < t.next && bits.OnesCount64(uint64(base^t.next)) > 1
}

// mayLackEnd reports whether other values in the last n bytes of a batch would make its checksum
// match. n must be less than crc32.Size.
func mayLackEnd(batch []byte, n int) bool {
	stored := binary.BigEndian.Uint32(batch[batchCRCAt:])
	change := stored ^ crc32.Checksum(batch[batchBodyAt:], castagnoli)

	// Running the checksum backwards over four bytes gives the change that they would need, with
	// the last byte in the highest bits.
	for range 32 {
		if change&(1<<31) != 0 {
			change = (change^crc32.Castagnoli)<<1 | 1
		} else {
			change <<= 1
		}
	}
	return change<<(8*n) == 0
}
