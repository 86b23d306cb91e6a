package kafkaclient

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
	"time"

	"logbook/engine/failure"
	"logbook/engine/record"
)

// maxBatchBytes keeps a batch within Kafka's default max.message.bytes. A larger record goes alone.
const maxBatchBytes = 1_000_000

// batchConfig holds what the appends of one batch must have in common.
type batchConfig struct {
	acksLeader bool
	codec      record.Compression
}

// part is an append, or as much of one as fits in a batch. It may outlast its caller, so it holds
// a copy of the records.
type part struct {
	batchConfig
	count   int
	bytes   int             // at most, before compression
	records []record.Record // nil if encoded is set
	encoded []byte          // of a large part, which shares its batch with no other

	old bool // see transport.areOld

	abandoned bool // the caller has given up; guarded by producer.mu
	done      chan struct{}
	offset    int64
	err       error
}

// newPart takes as many of the records as fit in a batch. now is the default timestamp.
func newPart(records []record.Record, config batchConfig, now time.Time) (*part, error) {
	a := &part{batchConfig: config, done: make(chan struct{})}
	for i := range records {
		// The lengths and deltas of a record take up to 32 bytes, and those of a header 10.
		size := records[i].Size() + 32 + 10*len(records[i].Headers)
		if i > 0 && a.bytes+size > maxBatchBytes {
			break
		}
		a.count++
		a.bytes += size
	}

	if size := records[0].Size(); size > record.MaxDecompressedBytes {
		return nil, &failure.Error{Code: failure.TooLarge, Message: fmt.Sprintf(
			"kafkaclient: a record has %d bytes; the limit is %d", size, record.MaxDecompressedBytes)}
	}
	if a.bytes > maxBatchBytes/2 {
		buffer := slices.Grow((*largeBuffers.Get().(*[]byte))[:0], headerBytes+a.bytes)
		var err error
		a.encoded, err = encodeBatch(buffer, records[:a.count], config.codec, now)
		return a, err
	}

	a.records = make([]record.Record, a.count)
	for i := range a.records {
		a.records[i] = records[i].Clone()
		if records[i].Timestamp.IsZero() {
			a.records[i].Timestamp = now
		}
	}
	return a, nil
}

var largeBuffers = sync.Pool{New: func() any { return new([]byte) }}

// release recycles the memory of a part that has been stored.
func (a *part) release() {
	if a.encoded != nil {
		largeBuffers.Put(new(a.encoded))
	}
}

// batch holds the parts that are stored together. All its attempts send the same bytes, so that
// the leader recognizes a copy.
type batch struct {
	parts    []*part
	producer record.Producer // set for the first attempt
	encoded  []byte

	failures    int
	lastErr     error
	maybeStored bool // by an attempt that failed
	renumbered  bool // the leader has refused these parts under another sequence number

	search *batchSearch // set for the first attempt, if the batch is old
}

func (b *batch) count() int {
	n := 0
	for _, a := range b.parts {
		n += a.count
	}
	return n
}

func (b *batch) bytes() int {
	n := 0
	for _, a := range b.parts {
		n += a.bytes
	}
	return n
}

func (b *batch) isOld() bool {
	return !slices.ContainsFunc(b.parts, func(a *part) bool { return !a.old })
}

func (b *batch) isAbandoned() bool {
	return !slices.ContainsFunc(b.parts, func(a *part) bool { return !a.abandoned })
}

// finish gives each part its result. offset is that of the batch's first record.
func (b *batch) finish(offset int64, err error) {
	for _, a := range b.parts {
		a.offset = offset
		a.err = err
		close(a.done)
		offset += int64(a.count)
	}
}

// encode sets b.encoded, unless an earlier attempt has.
func (b *batch) encode() error {
	if b.encoded != nil {
		return nil
	}

	first := b.parts[0]
	encoded := first.encoded
	if encoded == nil {
		records := make([]record.Record, 0, b.count())
		for _, a := range b.parts {
			records = append(records, a.records...)
		}

		buffer := make([]byte, 0, headerBytes+b.bytes())
		var err error
		if encoded, err = encodeBatch(buffer, records, first.codec, time.Time{}); err != nil {
			return err
		}
	}

	setProducer(encoded, b.producer)
	b.encoded = encoded
	return nil
}

// Positions in the header of a v2 batch.
const (
	atChecksum   = 17
	atAttributes = 21
	atProducerID = 43
	atEpoch      = 51
	atSequence   = 53
	headerBytes  = 61
)

// encodeBatch returns a batch without a producer, compressed only if that makes it smaller. It uses
// the capacity of buffer, which must be empty.
func encodeBatch(
	buffer []byte, records []record.Record, codec record.Compression, now time.Time,
) ([]byte, error) {
	const minRecordOverhead = 7
	uncompressed := headerBytes // at least
	for i := range records {
		uncompressed += records[i].Size() + minRecordOverhead
	}

	encoding := record.Encoding{Timestamp: now, Compression: codec}
	encoded, err := record.V2.AppendFrames(buffer, records, encoding)
	if err == nil && codec != record.None && len(encoded) >= uncompressed {
		encoding.Compression = record.None
		encoded, err = record.V2.AppendFrames(buffer, records, encoding)
	}
	if err != nil {
		return nil, badRequest(err.Error())
	}
	return encoded, nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// setProducer numbers an encoded batch.
func setProducer(encoded []byte, p record.Producer) {
	be := binary.BigEndian
	be.PutUint64(encoded[atProducerID:], uint64(p.ID))
	be.PutUint16(encoded[atEpoch:], uint16(p.Epoch))
	be.PutUint32(encoded[atSequence:], uint32(p.BaseSequence))
	be.PutUint32(encoded[atChecksum:], crc32.Checksum(encoded[atAttributes:], castagnoli))
}
