package runner

import (
	"fmt"
)

// keptOutput is how much of each end of a stream is kept if it is not compared.
const keptOutput = 1 << 20

// A buffer holds what a cell prints to one stream.
type buffer struct {
	limit   int // if it is positive, only that many bytes are kept at each end
	data    []byte
	dropped int64
}

func (b *buffer) Write(p []byte) (int, error) {
	b.data = append(b.data, p...)
	if len(b.data) > 4*b.limit {
		b.dropMiddle()
	}
	return len(p), nil
}

func (b *buffer) dropMiddle() {
	if excess := len(b.data) - 2*b.limit; b.limit > 0 && excess > 0 {
		b.data = append(b.data[:b.limit], b.data[b.limit+excess:]...)
		b.dropped += int64(excess)
	}
}

func (b *buffer) String() string {
	b.dropMiddle()
	if b.dropped == 0 {
		return string(b.data)
	}
	return fmt.Sprintf("%s\n[%d bytes left out]\n%s", b.data[:b.limit], b.dropped, b.data[b.limit:])
}
