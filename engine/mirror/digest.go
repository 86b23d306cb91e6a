package mirror

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"time"

	"logbook/engine/internal/clients/browse"
	"logbook/engine/record"
	"logbook/engine/stream"
)

var noTime time.Time

// Special offsets that make scan start at the beginning of the log or stop at its end.
const (
	logStart = -1 // the log start offset
	logEnd   = -1 // the log end offset as it is now
)

// scan calls visit for each record of a partition in [offset, end) and returns the next offset to read. It skips
// records that are deleted during the scan.
func scan(ctx context.Context, from stream.Transport, p stream.Partition, offset, end int64, visit func(record.Record) error) (next int64, err error) {
	return scanWithCodec(ctx, from, p, offset, end, func(r record.Record, _ record.Compression) error { return visit(r) })
}

// scanWithCodec calls visit with each record of a partition in [offset, end) and its compression codec. It returns the
// next offset to read.
func scanWithCodec(
	ctx context.Context, from stream.Transport, p stream.Partition, offset, end int64, visit func(record.Record, record.Compression) error,
) (next int64, err error) {
	if offset == logStart {
		if offset, err = from.Offset(ctx, p, stream.Earliest, noTime); err != nil {
			return logStart, err
		}
	}
	last, err := from.Offset(ctx, p, stream.Latest, noTime)
	if err != nil {
		return offset, err
	}
	if end == logEnd || end > last {
		end = last
	}
	reader := browse.NewReader(from.Fetch, p)
	reader.SkipDeleted = func(_, _ int64) bool { return true }
	for f, err := range reader.Range(ctx, offset, end) {
		if err != nil {
			return offset, err
		}
		for _, r := range f.Records {
			if err := visit(r, f.Compression); err != nil {
				return offset, err
			}
		}
		offset = f.NextOffset
	}
	return offset, nil
}

// Digest summarizes a partition: the record count and an order-dependent hash of keys, values, headers and millisecond
// timestamps. It excludes offsets.
type Digest struct {
	Topic     string
	Partition int
	Records   int64
	Hash      [sha256.Size]byte
}

// Digests reads the topics and returns a digest for each partition. Logs with equal content have equal digests.
func Digests(ctx context.Context, c *stream.Client, names ...string) ([]Digest, error) {
	names, err := resolveTopics(ctx, c, names)
	if err != nil {
		return nil, err
	}
	var out []Digest
	for _, name := range names {
		t, err := c.Topic(ctx, name)
		if err != nil {
			return nil, err
		}
		for id := range t.Partitions() {
			d, err := digestPartition(ctx, c.Transport(), stream.Partition{Topic: name, ID: id}, 0)
			if err != nil {
				return nil, fmt.Errorf("mirror: reading %s/%d: %w", name, id, err)
			}
			out = append(out, d)
		}
	}
	return out, nil
}

// digestPartition hashes a partition's records, except for the first skipCount.
func digestPartition(ctx context.Context, log stream.Transport, p stream.Partition, skipCount int64) (Digest, error) {
	d := Digest{Topic: p.Topic, Partition: p.ID, Records: -skipCount}
	h := sha256.New()
	_, err := scan(ctx, log, p, logStart, logEnd, func(r record.Record) error {
		d.Records++
		if d.Records > 0 {
			hashRecord(h, r)
		}
		return nil
	})
	h.Sum(d.Hash[:0])
	return d, err
}

// hashRecord writes an unambiguous encoding of r to h.
func hashRecord(h hash.Hash, r record.Record) {
	var b []byte
	piece := func(p []byte) {
		n := int64(len(p))
		if p == nil {
			n = -1
		}
		b = append(binary.AppendVarint(b, n), p...)
	}
	b = binary.AppendVarint(b, r.Timestamp.UnixMilli())
	piece(r.Key)
	piece(r.Value)
	b = binary.AppendVarint(b, int64(len(r.Headers)))
	for _, x := range r.Headers {
		piece([]byte(x.Key))
		piece(x.Value)
	}
	h.Write(b)
}
