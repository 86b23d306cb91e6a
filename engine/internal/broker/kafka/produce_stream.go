package kafka

import (
	"encoding/binary"
	"errors"
	"io"
	"math"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A Produce request for many partitions can be 100 MB. To bound memory, large requests are streamed: each partition's
// batch is appended while the next is read, and its buffer is reused afterwards. If the client disconnects in the
// middle, the batches already received stay in the log, just as if the acknowledgement had been lost.

// streamingThreshold is the minimum size in bytes of a Produce request that is decoded as it arrives, instead of being
// buffered whole.
const streamingThreshold = 2 << 20

// shouldStream reports whether the next request, of n bytes, is a large Produce request of a supported version from an
// authenticated client.
func (c *conn) shouldStream(n int64) (bool, error) {
	if n < streamingThreshold || !c.authenticated {
		return false, nil
	}
	b, err := c.in.Peek(4)
	if err != nil {
		return false, err
	}
	k, version := apis[kmsg.Produce], int16(binary.BigEndian.Uint16(b[2:]))
	return kmsg.Key(binary.BigEndian.Uint16(b)) == kmsg.Produce && version >= k.min && version <= k.max, nil
}

// produceStream decodes a Produce request incrementally from the connection.
type produceStream struct {
	c         *conn
	from      io.Reader
	remaining int64 // unread bytes of the request
	flexible  bool  // the request's version has tagged fields
	held      int64 // bytes charged to the memory budget until the response is written
	err       error // first error; later reads do nothing
}

// openStream reads the header of a Produce request of n bytes.
func (c *conn) openStream(n int64) (header, error) {
	p := &produceStream{c: c, from: c.slot.Reader(deadlineIO{c}), remaining: n}
	h := header{key: p.readInt16(), version: p.readInt16(), correlation: p.readInt32(), stream: p}
	if client := p.readString(); client != nil {
		h.client = *client
	}
	p.flexible = h.version >= 9
	p.skipTags()
	return h, p.readError()
}

// appendBatches reads the request body and starts appending each batch as it arrives.
func (p *produceStream) appendBatches(x *produceRequest, version int16) error {
	x.q = kmsg.NewPtrProduceRequest()
	x.q.Version, x.q.TransactionID, x.q.Acks, x.q.TimeoutMillis = version, p.readString(), p.readInt16(), p.readInt32()
	for range p.readArrayLen() {
		name := p.readString()
		if p.err == nil && name == nil {
			p.err = kbin.ErrNotEnoughData
		}
		if p.err != nil {
			return p.readError()
		}
		to := x.addTopic(*name)
		for range p.readArrayLen() {
			part := kmsg.NewProduceRequestTopicPartition()
			part.Partition, part.Records = p.readInt32(), p.readRecords()
			if p.err != nil {
				return p.readError()
			}
			x.submitBatch(to, part)
			p.skipTags()
		}
		p.skipTags()
	}
	p.skipTags()
	p.skip(p.remaining)
	return p.readError()
}

// readError returns the error that stopped decoding, if any.
func (p *produceStream) readError() error {
	if errors.Is(p.err, kbin.ErrNotEnoughData) {
		return protocolErrorf("kafka: malformed Produce request: %w", p.err)
	}
	return p.err
}

// releaseBatch releases the memory budget of a streamed batch. It recycles the buffer only after a successful append,
// because after a failure the log may still reference it.
func (c *conn) releaseBatch(records []byte, stored bool) {
	n := int64(len(records))
	c.f.cfg.Memory.Give(n)
	if stored {
		c.f.cfg.Memory.Reuse(records)
	}
	c.inFlight.Give(min(n, maxInFlightBytes))
}

// ensureRemaining reports whether the request has at least n unread bytes. If not, it sets p.err, which stops
// decoding.
func (p *produceStream) ensureRemaining(n int64) bool {
	if p.err == nil && n > p.remaining {
		p.err = kbin.ErrNotEnoughData
	}
	return p.err == nil
}

// readSmall reads n bytes without charging the memory budget.
func (p *produceStream) readSmall(n int64) []byte {
	b := make([]byte, n)
	if !p.ensureRemaining(n) {
		return b
	}
	p.remaining -= n
	if _, err := io.ReadFull(p.from, b); err != nil {
		clear(b)
		p.fail(err)
	}
	return b
}

func (p *produceStream) fail(err error) {
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	p.err = err
}

func (p *produceStream) readInt16() int16 { return int16(binary.BigEndian.Uint16(p.readSmall(2))) }
func (p *produceStream) readInt32() int32 { return int32(binary.BigEndian.Uint32(p.readSmall(4))) }

// ReadByte implements io.ByteReader.
func (p *produceStream) ReadByte() (byte, error) { return p.readSmall(1)[0], p.err }

func (p *produceStream) readUvarint() uint64 {
	v, err := binary.ReadUvarint(p)
	// A decoding error without a read error means that the varint overflowed. Treat the request as malformed.
	if p.err == nil && err != nil {
		p.err = kbin.ErrNotEnoughData
	}
	return v
}

// readLength reads a compact or fixed-width length prefix. It returns -1 for null.
func (p *produceStream) readLength(plain func() int64) int64 {
	if !p.flexible {
		return plain()
	}
	return int64(min(p.readUvarint(), math.MaxInt32)) - 1
}

// readString reads a string, or nil for null.
func (p *produceStream) readString() *string {
	n := p.readLength(func() int64 { return int64(p.readInt16()) })
	if p.err == nil && n > math.MaxInt16 {
		p.err = kbin.ErrNotEnoughData
	}
	if n < 0 || p.err != nil {
		return nil
	}
	s := string(p.readSmall(n))
	return &s
}

// readArrayLen reads the length of an array and reserves memory for its entries.
func (p *produceStream) readArrayLen() int64 {
	const minEntryBytes = 6 // minimum encoded size of an array element (a topic or partition)
	n := max(0, p.readLength(func() int64 { return int64(p.readInt32()) }))
	if !p.ensureRemaining(n * minEntryBytes) {
		return 0
	}
	if p.err = p.c.f.cfg.Memory.Take(p.c.f.ctx, n*entrySize, p.c.f.cfg.TransferTimeout); p.err != nil {
		return 0
	}
	p.held += n * entrySize
	return n
}

// readRecords reads the records of a partition.
func (p *produceStream) readRecords() []byte {
	n := p.readLength(func() int64 { return int64(p.readInt32()) })
	if !p.ensureRemaining(n) || n < 0 {
		return nil
	}
	if p.err = p.c.inFlight.Take(p.c.f.ctx, min(n, maxInFlightBytes), 0); p.err != nil {
		return nil
	}
	b, held, err := p.c.readBytes(n)
	p.remaining -= n
	if err != nil {
		p.c.f.cfg.Memory.Give(held)
		p.fail(err)
		return nil
	}
	return b
}

func (p *produceStream) skip(n int64) {
	if !p.ensureRemaining(n) {
		return
	}
	p.remaining -= n
	if _, err := io.CopyN(io.Discard, p.from, n); err != nil {
		p.fail(err)
	}
}

// skipTags skips tagged fields, none of which the broker uses.
func (p *produceStream) skipTags() {
	if !p.flexible {
		return
	}
	for n := p.readUvarint(); n > 0 && p.err == nil; n-- {
		p.readUvarint()
		p.skip(int64(min(p.readUvarint(), math.MaxInt64)))
	}
}
