package peer

import (
	"encoding/binary"
	"slices"

	"logbook/engine/service"
)

// largeBatches is the size from which the batches of a message get a frame of their own. The
// sender then need not copy them, and the receiver can recycle the frame's memory.
const largeBatches = 32 << 10

// maxKeptBytes limits the buffer that an Encoder keeps between calls.
const maxKeptBytes = 4 << 20

// An Encoder encodes the messages of one connection. Its zero value is ready for use.
type Encoder struct {
	buf []byte
}

// Encode returns frames with the given messages, in pieces that must be written in order. The pieces
// share memory with the messages' batches, and are valid until the next call.
func (e *Encoder) Encode(messages []service.PeerMessage) (pieces [][]byte, err error) {
	buf, unwritten := e.buf[:0], 0
	for len(messages) > 0 {
		small := slices.IndexFunc(messages, hasLargeBatches)
		if small < 0 {
			small = len(messages)
		}
		if small > 0 {
			if buf, err = Append(buf, messages[:small]...); err != nil {
				return nil, err
			}
			messages = messages[small:]
			continue
		}

		m, start := messages[0].(service.ReplicaMessage), len(buf)
		buf = appendUpToBatches(append(buf, 0, 0, 0, 0), m)
		binary.BigEndian.PutUint32(buf[start:], uint32(len(buf)-start-4+len(m.Message.Frames)))
		pieces = append(pieces, buf[unwritten:], m.Message.Frames)
		messages, unwritten = messages[1:], len(buf)
	}

	if unwritten < len(buf) {
		pieces = append(pieces, buf[unwritten:])
	}
	if cap(buf) <= maxKeptBytes {
		e.buf = buf
	}
	return pieces, nil
}

func hasLargeBatches(m service.PeerMessage) bool {
	r, ok := m.(service.ReplicaMessage)
	return ok && len(r.Message.Frames) >= largeBatches
}
