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
				return fmt.Errorf("the frame reader fails on input %q (delivered %s, size limit %d): call %d returns %q and %s for a valid %d-byte frame",
					frames, c.delivery, frameLimit, i+1, body, describeError(err), len(want))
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
	// Test a 64 MiB length prefix before a 4 GiB one. A faulty solution that allocates the whole length then fails on the
	// smaller case, before it can exhaust memory.
	for _, length := range []string{"\x00\x00\x00\x0b", "\x04\x00\x00\x00", "\xff\xff\xff\xff"} {
		r := strings.NewReader(length + body)
		var err error
		if n := Allocated(func() { _, err = read(r, frameLimit) }); n >= 64<<20 {
			return fmt.Errorf("the frame's length prefix (hex % x) is over the limit of %d bytes, but your function allocates %d MiB; check the length first",
				length, frameLimit, n>>20)
		}
		if err == nil || r.Len() != len(body) {
			return fmt.Errorf("the frame's length prefix (hex % x) is over the limit of %d bytes, but your function reads %d more bytes and returns %s",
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
