package lab

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing/iotest"
)

// frameLimit is the maximum frame size, in bytes, that TestFrameReader passes to the function under test.
const frameLimit = 10

// TestFrameReader checks a function that reads one frame, a 4-byte big-endian length followed by that many bytes, and
// returns its body. The function must tolerate short reads, and reject a length above the limit before it allocates or
// reads the body. It must return io.EOF if the stream ends between frames and io.ErrUnexpectedEOF if it ends inside one.
func TestFrameReader(read func(r io.Reader, limit int) ([]byte, error)) error {
	const frames = "\x00\x00\x00\x02hi" + "\x00\x00\x00\x00" + "\x00\x00\x00\x0a0123456789"
	for _, c := range []struct {
		delivery string
		r        io.Reader
	}{
		{"all at once", strings.NewReader(frames)},
		{"one byte per Read", iotest.OneByteReader(strings.NewReader(frames))},
	} {
		for i, want := range []string{"hi", "", "0123456789"} {
			if body, err := read(c.r, frameLimit); err != nil || string(body) != want {
				return fmt.Errorf("the frame reader fails on a valid %d-byte frame: call %d returns %q and %s, want %q (input %q, delivered %s, size limit %d)",
					len(want), i+1, body, describeError(err), want, frames, c.delivery, frameLimit)
			}
		}
		if _, err := read(c.r, frameLimit); !errors.Is(err, io.EOF) {
			return fmt.Errorf("the frame reader returns the wrong error when the stream ends between frames: got %s, want io.EOF", describeError(err))
		}
	}
	for _, partial := range []string{"\x00\x00", "\x00\x00\x00\x02", "\x00\x00\x00\x02h"} {
		if _, err := read(strings.NewReader(partial), frameLimit); !errors.Is(err, io.ErrUnexpectedEOF) {
			return fmt.Errorf("the frame reader returns the wrong error when the stream ends inside a frame, after %q: got %s, want io.ErrUnexpectedEOF",
				partial, describeError(err))
		}
	}
	return checkFrameLimit(read)
}

func checkFrameLimit(read func(io.Reader, int) ([]byte, error)) error {
	const body = "hello world"
	// Try oversized length prefixes in ascending order: 11 bytes, 64 MiB, 4 GiB. A reader that allocates before checking
	// the length is caught at 64 MiB, so it never gets to allocate 4 GiB.
	for _, length := range []string{"\x00\x00\x00\x0b", "\x04\x00\x00\x00", "\xff\xff\xff\xff"} {
		r := strings.NewReader(length + body)
		var err error
		if n := Allocated(func() { _, err = read(r, frameLimit) }); n >= 64<<20 {
			return fmt.Errorf("the frame's length prefix (hex % x) is over the limit of %d bytes, but your function allocates %d MiB; check the length first",
				length, frameLimit, n>>20)
		}
		if err == nil || r.Len() != len(body) {
			return fmt.Errorf("your function must fail right after a length prefix (hex % x) over the %d-byte limit, but it reads %d more bytes and returns %s",
				length, frameLimit, len(body)-r.Len(), describeError(err))
		}
	}
	return nil
}

func describeError(err error) string {
	if err == nil {
		return "no error"
	}
	return fmt.Sprintf("the error %q", err)
}
