package grade

import (
	"encoding/binary"
	"fmt"

	"logbook/engine/lab"
	"logbook/engine/record/recordtest"
	"logbook/tutorials/internal/graded"
)

// Decoder grades lesson 01's frame decoder. It must pass recordtest.TestV1Decoder and must not allocate memory for a length
// that it has not checked.
func Decoder(decode func(data []byte) (recordtest.Decoded, error)) (err error) {
	var last lastCall
	defer last.catch(&err)

	const length = 64 << 20
	for i, field := range []string{"key", "value"} {
		data := make([]byte, 24)
		binary.BigEndian.PutUint32(data[16+4*i:], length)
		call := fmt.Sprintf("decoding %d bytes whose %s length says %d", len(data), field, length)
		last.trace("%s", call)
		if n := lab.Allocated(func() { _, _ = decode(data) }); n >= length {
			return fmt.Errorf("%s allocates %d MiB", call, n>>20)
		}
	}
	return recordtest.TestV1Decoder(func(data []byte) (recordtest.Decoded, error) {
		defer graded.Locate()
		return decode(data)
	})
}
