package judge

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"runtime"
	"testing"
)

const (
	headerSize  = 8  // checksum and length
	minLength   = 24 // offset, time and two lengths
	keyLengthAt = 24
)

// Frame is a decoded record.
type Frame struct {
	Offset     int64
	Nanos      int64 // since 1970
	Key, Value []byte
}

func (f Frame) String() string {
	return fmt.Sprintf("{offset %d, nanos %d, key %s, value %s}", f.Offset, f.Nanos, formatBytes(f.Key), formatBytes(f.Value))
}

func formatBytes(b []byte) string {
	switch {
	case b == nil:
		return "nil"
	case len(b) > 40:
		return fmt.Sprintf("%q... (%d bytes)", b[:40], len(b))
	}
	return fmt.Sprintf("%q", b)
}

func (f Frame) equal(g Frame) bool {
	return f.Offset == g.Offset && f.Nanos == g.Nanos && bytes.Equal(f.Key, g.Key) && bytes.Equal(f.Value, g.Value) &&
		(f.Key == nil) == (g.Key == nil) && (f.Value == nil) == (g.Value == nil)
}

// Frames grades lesson 01. encode returns a frame's bytes; decode parses the frame at the start of data and returns
// its size in bytes.
func Frames(t *testing.T, encode func(Frame) []byte, decode func(data []byte) (f Frame, size int, err error)) {
	checkFrames(t, func(f Frame) []byte {
		defer nameCall("Encode(%v)", f)
		return encode(f)
	}, func(data []byte) (Frame, int, error) {
		defer nameCall("Decode of %d bytes that begin [% .40x]", len(data), data)
		return decode(data)
	})
}

func checkFrames(t *testing.T, encode func(Frame) []byte, decode func([]byte) (Frame, int, error)) {
	samples := []Frame{
		{Offset: 7, Nanos: 1_000_000_000, Key: []byte("k"), Value: []byte("value")},
		{},
		{Offset: 1 << 40, Nanos: -1, Key: []byte{}, Value: []byte{}},
		{Offset: 3, Nanos: 5, Value: bytes.Repeat([]byte("long "), 5000)},
		{Offset: 4, Nanos: 5, Key: []byte{0, 255}},
		{
			Nanos: 1_790_000_000_123_456_789,
			Key:   bytes.Repeat([]byte("key"), 25_000),
			Value: bytes.Repeat([]byte("large "), 150_000),
		},
	}
	checkDecode := func(data []byte, want Frame) error {
		got, size, err := decode(data)
		switch {
		case err != nil:
			return fmt.Errorf("decoding the encoding of %v: %w", want, err)
		case (got.Key == nil) != (want.Key == nil) || (got.Value == nil) != (want.Value == nil):
			return fmt.Errorf("nil and empty must stay distinct (store the length -1 for nil): %v decodes as %v", want, got)
		case !got.equal(want):
			return fmt.Errorf("%v decodes as %v", want, got)
		case size != len(data):
			return fmt.Errorf("%v takes %d bytes, but Decode reports size %d", want, len(data), size)
		}
		return nil
	}
	check(t, "Encode follows the layout", func() error {
		if err := checkLayout(samples[0], encode(samples[0])); err != nil {
			return err
		}

		for _, f := range samples {
			got := encode(f)
			want := make([]byte, max(headerSize, len(got)))
			copy(want, got)
			fillHeader(want)
			if !bytes.Equal(got, want) {
				return fmt.Errorf("the checksum and length of %v are [% .8x], want [% .8x]",
					f, got, want)
			}
		}
		return nil
	})
	check(t, "frames survive a round trip", func() error {
		for _, f := range samples {
			if err := checkDecode(encode(f), f); err != nil {
				return err
			}
		}
		return nil
	})
	check(t, "nil and empty are distinct", func() error {
		for _, f := range []Frame{{Key: []byte{}}, {Value: []byte{}}, {Key: []byte{}, Value: []byte{}}, {}} {
			if err := checkDecode(encode(f), f); err != nil {
				return err
			}
		}
		return nil
	})
	check(t, "Decode stops at the end of the frame", func() error {
		first, second := encode(samples[0]), encode(samples[3])
		_, size, err := decode(append(bytes.Clone(first), second...))
		if err != nil || size != len(first) {
			return fmt.Errorf("a frame of %d bytes with another after it: size %d, error %v", len(first), size, err)
		}
		return nil
	})
	check(t, "a truncated frame is rejected", func() error {
		for _, f := range samples[:3] {
			whole := encode(f)
			for n := range whole {
				if got, _, err := decode(bytes.Clone(whole)[:n:n]); err == nil {
					return fmt.Errorf("your Decode accepts the first %d of %d bytes of %v, and returns %v", n, len(whole), f, got)
				}
				if _, _, err := decode(bytes.Clone(whole)[:n]); err == nil {
					return fmt.Errorf("your Decode accepts frame[:%d] of a %d-byte frame: it reads past len(data), into the slice's capacity", n, len(whole))
				}
			}
		}
		return nil
	})
	check(t, "every flipped bit is detected", func() error {
		whole := encode(samples[0])
		for i := range len(whole) * 8 {
			bad := bytes.Clone(whole)
			bad[i/8] ^= 1 << (i % 8)
			if got, _, err := decode(bad); err == nil {
				return fmt.Errorf("bit %d of byte %d is flipped, and Decode returns no error and %v: what does the checksum cover, and is it compared?", i%8, i/8, got)
			}
		}
		return nil
	})
	check(t, "invalid lengths are rejected", func() error {
		if err := checkInvalidLengths(encode(samples[0]), decode); err != nil {
			return err
		}
		return checkLengthsWithoutBytes(decode)
	})
	check(t, "a frame too short for its fields is rejected", func() error { return checkShortFrames(decode) })
}

// checkLengthsWithoutBytes decodes frames with no key or value bytes, in which one length is neither 0 nor -1. A decoder
// that takes it for nil, or clamps it, has no leftover bytes to alert it.
func checkLengthsWithoutBytes(decode func(data []byte) (Frame, int, error)) error {
	for i, field := range []string{"key", "value"} {
		for _, length := range []int32{-2, -3, -256, -1 << 31, 1, 256} {
			data := make([]byte, headerSize+minLength)
			binary.BigEndian.PutUint32(data[keyLengthAt+4*i:], uint32(length))
			fillHeader(data)
			if got, _, err := decode(data); err == nil {
				return fmt.Errorf("your Decode accepts a %s length of %d and returns %v: only -1 means nil, and any other length counts bytes", field, length, got)
			}
		}
	}
	return nil
}

// fillHeader gives a frame the length and checksum that match its bytes.
func fillHeader(frame []byte) {
	binary.BigEndian.PutUint32(frame[4:], uint32(len(frame)-headerSize))
	binary.BigEndian.PutUint32(frame, crc32.Checksum(frame[4:], crc32.MakeTable(crc32.Castagnoli)))
}

// checkShortFrames decodes frames whose length and checksum are consistent, but which end before the last fixed field.
func checkShortFrames(decode func(data []byte) (Frame, int, error)) error {
	for length := range minLength {
		data := make([]byte, headerSize+length)
		fillHeader(data)
		if got, _, err := decode(data); err == nil {
			return fmt.Errorf("a frame of length %d has no room for all fields, but Decode accepts it and returns %v", length, got)
		}
	}
	return nil
}

// layoutFields is the expected encoding of the first sample frame, in hex.
var layoutFields = []struct{ name, want, hint string }{
	{"checksum", "a37a274b", "it is CRC-32C (Castagnoli) of all bytes after the checksum"},
	{"length", "0000001e", "it counts the bytes after the length, not the whole frame"},
	{"offset", "0000000000000007", "it has 8 bytes, big-endian"},
	{"time", "000000003b9aca00", "it has 8 bytes, big-endian: nanoseconds since 1970"},
	{"key's length", "00000001", "it has 4 bytes, big-endian"},
	{"key", "6b", "its bytes follow its length"},
	{"value's length", "00000005", "it has 4 bytes, big-endian"},
	{"value", "76616c7565", "its bytes follow its length"},
}

// checkLayout reports the first field that differs from the layout. It checks the checksum last, since any other
// difference changes that too.
func checkLayout(f Frame, data []byte) error {
	got, at := hex.EncodeToString(data), 0
	places := make([]int, len(layoutFields))
	for i, field := range layoutFields {
		places[i] = at
		at += len(field.want)
	}
	for _, i := range []int{1, 2, 3, 4, 5, 6, 7, 0} {
		field, from := layoutFields[i], places[i]
		part := got[min(from, len(got)):min(from+len(field.want), len(got))]
		if part != field.want {
			if part == "" {
				part = "missing"
			}
			return fmt.Errorf("the %s of %v, at byte %d, is %s, want %s: %s", field.name, f, from/2, part, field.want, field.hint)
		}
	}
	if len(got) > at {
		return fmt.Errorf("%v is encoded in %d bytes, want %d: there are extra bytes after the value", f, len(data), at/2)
	}
	return nil
}

// checkInvalidLengths corrupts each length field, and decodes the frame with both a stale and a matching checksum.
func checkInvalidLengths(whole []byte, decode func(data []byte) (Frame, int, error)) error {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for _, length := range []struct {
		at    int
		whose string
	}{{4, "frame"}, {keyLengthAt, "key"}, {29, "value"}} {
		at := length.at
		if at+4 > len(whole) {
			return errors.New("your Encode returns too few bytes to hold all fields of a frame")
		}
		// 64 MiB comes first, so that allocating it is reported before a longer length exceeds the check's memory limit.
		for _, invalid := range [][]byte{{4, 0, 0, 0}, {0x7f, 255, 255, 255}, {0x80, 0, 0, 0}, {255, 255, 255, 254}, {0, 0, 1, 0}, {0, 0, 0, 0}} {
			bad := bytes.Clone(whole)
			copy(bad[at:], invalid)
			for range 2 {
				if got, _, err := decode(bad); err == nil && !bytes.Equal(bad[4:], whole[4:]) {
					return fmt.Errorf("your Decode accepts a %s length of % x and returns %v: the lengths must add up, with no bytes left over", length.whose, invalid, got)
				}
				binary.BigEndian.PutUint32(bad, crc32.Checksum(bad[4:], crc32.MakeTable(crc32.Castagnoli)))
			}
			runtime.ReadMemStats(&after)
			if spent := after.TotalAlloc - before.TotalAlloc; spent > 16<<20 {
				return fmt.Errorf("decoding corrupt frames of %d bytes allocated %d MiB: validate a length before you allocate", len(whole), spent>>20)
			}
		}
	}
	return nil
}
