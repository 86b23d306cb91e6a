package grade

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"testing/iotest"

	"logbook/engine/lab"
)

// FrameReader grades lesson 08's frame reader with lab.TestFrameReader, and with frames of realistic sizes.
func FrameReader(read func(r io.Reader, limit int) ([]byte, error)) (err error) {
	var last lastCall
	defer last.catch(&err)

	err = lab.TestFrameReader(func(r io.Reader, limit int) ([]byte, error) {
		var consumed bytes.Buffer
		last.trace("after reading %q with a limit of %d, the function", &consumed, limit)
		return read(io.TeeReader(r, &consumed), limit)
	})
	if err != nil {
		return err
	}
	for _, size := range []int{300, 70_000, 1 << 20} {
		body := bytes.Repeat([]byte("DTW to LAS"), size/10+1)[:size]
		frame := slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(size)), body)
		last.trace("reading a frame of %d bytes", size)
		// A Reader may return io.EOF together with its last bytes.
		if got, err := read(iotest.HalfReader(iotest.DataErrReader(bytes.NewReader(frame))), size); err != nil || !bytes.Equal(got, body) {
			return fmt.Errorf("a valid frame of %d bytes, with a limit of %[1]d, is read as %d bytes (%.20q) with the error %v", size, len(got), got, err)
		}
		last.trace("reading a frame of %d bytes with a limit of %d", size, size-1)
		if _, err := read(bytes.NewReader(frame), size-1); err == nil {
			return fmt.Errorf("a frame of %d bytes is accepted with a limit of %d", size, size-1)
		}
	}
	return nil
}
