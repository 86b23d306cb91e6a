// Package compression (public API) registers the snappy, lz4 and zstd codecs with package record, which has
// only gzip built in. Import it for its side effect:
//
//	import _ "logbook/engine/record/compression"
//
// Package engine does so. The codecs are in a separate package so that programs that use only record or commitlog avoid
// the third-party dependencies.
package compression

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"logbook/engine/record"
)

func init() {
	record.RegisterCodec(record.Snappy, snappyCodec{})
	record.RegisterCodec(record.LZ4, lz4Codec{})
	record.RegisterCodec(record.Zstd, newZstd())
}

// snappyCodec compresses to one raw snappy block. It decompresses both raw blocks and the "xerial" framing of Java
// clients: an eight-byte magic, two int32 versions, then blocks with int32 lengths.
type snappyCodec struct{}

var xerialMagic = []byte{0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0}

const xerialHeader = 16

func (snappyCodec) Compress(dst, src []byte) ([]byte, error) {
	spare := dst[len(dst):] // saves an allocation if its capacity suffices
	return append(dst, s2.EncodeSnappy(spare, src)...), nil
}

func (snappyCodec) Decompress(dst, src []byte, limit int) ([]byte, error) {
	if !bytes.HasPrefix(src, xerialMagic) {
		return decodeBlock(dst, src, limit)
	}
	if len(src) < xerialHeader {
		return dst, errors.New("snappy: truncated xerial header (the Java client's framing) in a compressed batch")
	}
	start := len(dst)
	for src = src[xerialHeader:]; len(src) > 0; {
		if len(src) < 4 {
			return dst[:start], errors.New("snappy: truncated block length field in a compressed batch")
		}
		n := binary.BigEndian.Uint32(src)
		if src = src[4:]; uint64(n) > uint64(len(src)) {
			return dst[:start], fmt.Errorf("snappy: block length %d exceeds the remaining %d bytes", n, len(src))
		}
		var err error
		if dst, err = decodeBlock(dst, src[:n], limit-(len(dst)-start)); err != nil {
			return dst[:start], err
		}
		src = src[n:]
	}
	return dst, nil
}

func decodeBlock(dst, src []byte, limit int) ([]byte, error) {
	n, err := s2.DecodedLen(src)
	if err != nil {
		return dst, err
	}
	if n > limit {
		return dst, fmt.Errorf("%w: snappy block decompresses to %d bytes", record.ErrTooLarge, n)
	}
	// Check the declared size before allocating it. A snappy block never decompresses to more than 64 times its size.
	if n > 64*len(src) {
		return dst, fmt.Errorf("snappy: a block of %d bytes cannot decompress to the declared %d bytes", len(src), n)
	}
	dst = slices.Grow(dst, n)
	block, err := s2.Decode(dst[len(dst):len(dst)+n], src) // decodes into dst's spare capacity
	if err != nil {
		return dst, err
	}
	return dst[:len(dst)+len(block)], nil
}

type lz4Codec struct{}

var (
	lz4Writers = sync.Pool{New: func() any { return lz4.NewWriter(nil) }}
	lz4Readers = sync.Pool{New: func() any { return lz4.NewReader(nil) }}
)

func (lz4Codec) Compress(dst, src []byte) ([]byte, error) {
	w := lz4Writers.Get().(*lz4.Writer)
	defer lz4Writers.Put(w)
	return record.CompressStream(dst, src, w)
}

func (lz4Codec) Decompress(dst, src []byte, limit int) ([]byte, error) {
	r := lz4Readers.Get().(*lz4.Reader)
	defer lz4Readers.Put(r)
	r.Reset(bytes.NewReader(src))
	// The reader saves a copy if there is room for a block of the maximum size. That pays off only for a reused buffer.
	if cap(dst) >= minReusedBuffer {
		dst = slices.Grow(dst, int(lz4.Block4Mb))
	}
	return record.ReadLimited(dst, r, limit)
}

// minReusedBuffer is the capacity from which a buffer is assumed to be reused for many large batches.
const minReusedBuffer = 256 << 10

// zstdCodec has one encoder and one decoder, whose EncodeAll and DecodeAll are safe for concurrent use.
type zstdCodec struct {
	enc *zstd.Encoder
	dec *zstd.Decoder
}

// newZstd creates all the state that callers share. Created on first use, its channels would belong to the
// testing/synctest bubble of that caller, if it has one, and fail everywhere else.
func newZstd() zstdCodec {
	enc, encErr := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	dec, decErr := zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxMemory(record.MaxDecompressedBytes))
	if err := errors.Join(encErr, decErr); err != nil {
		panic(err) // only invalid options fail, and these are constant
	}
	enc.EncodeAll(nil, nil) // the encoder initializes itself on first use
	return zstdCodec{enc: enc, dec: dec}
}

func (c zstdCodec) Compress(dst, src []byte) ([]byte, error) {
	return c.enc.EncodeAll(src, dst), nil
}

func (c zstdCodec) Decompress(dst, src []byte, limit int) ([]byte, error) {
	out, err := c.dec.DecodeAll(src, dst)
	if errors.Is(err, zstd.ErrDecoderSizeExceeded) || len(out)-len(dst) > limit {
		return dst, fmt.Errorf("%w: the batch decompresses to more than %d bytes", record.ErrTooLarge, limit)
	}
	if err != nil {
		return dst, err
	}
	return out, nil
}
