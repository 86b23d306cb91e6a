package screenful

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
)

// A mark is a message to the relay. It travels in the streams themselves, which keeps its place
// among their lines.
type mark byte

// All marks but markText are sent in both streams, and answered once both have reached them.
const (
	markText mark = iota // text that cannot be omitted
	markBegin
	markEnd
	markAbandon // like markEnd, but mutes the output if some was omitted
)

const (
	markPrefix = "\x00screenful\x00"
	headerSize = len(markPrefix) + 1 + 4
)

func encode(m mark, text string) []byte {
	header := binary.BigEndian.AppendUint32(append([]byte(markPrefix), byte(m)), uint32(len(text)))
	return append(header, text...)
}

// decode reads a stream to its end, and passes on its bytes and its marks as they arrive.
func decode(stream io.Reader, onBytes func([]byte), onMark func(m mark, text []byte)) {
	r := bufio.NewReaderSize(stream, 64<<10)
	for {
		if _, err := r.Peek(1); err != nil {
			return
		}
		data, _ := r.Peek(r.Buffered())

		n := bytes.IndexByte(data, markPrefix[0])
		if n < 0 {
			n = len(data)
		}
		if n == 0 {
			data, _ = r.Peek(headerSize)
			n = 1
		}
		if len(data) != headerSize || !bytes.HasPrefix(data, []byte(markPrefix)) {
			onBytes(data[:n])
			_, _ = r.Discard(n)
			continue
		}

		m := mark(data[len(markPrefix)])
		text := make([]byte, binary.BigEndian.Uint32(data[len(markPrefix)+1:]))
		_, _ = r.Discard(headerSize)
		_, _ = io.ReadFull(r, text) // the next read reports the end
		onMark(m, text)
	}
}
