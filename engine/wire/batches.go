package wire

import (
	"encoding/binary"
	"fmt"
	"math"
)

// Produce requests and fetch responses can carry binary record batches instead of JSON records. Such a frame consists
// of a zero byte, the length of the JSON (u32, big-endian), the JSON, and Kafka v2 record batches, which fill the rest.

// batchesOf returns the binary batches of a message, if any.
func batchesOf(payload any) []byte {
	switch m := payload.(type) {
	case Produce:
		return m.Batches
	case FetchReply:
		return m.Batches
	}
	return nil
}

// Pieces encodes a frame as a list of buffers for a vectored write. Batches are not copied.
func Pieces(id uint64, kind string, payload any) ([][]byte, error) {
	batches := batchesOf(payload)
	if len(batches) == 0 {
		frame, err := Append(nil, id, kind, payload)
		return [][]byte{frame}, err
	}
	head, err := Append(make([]byte, 5, 256), id, kind, payload)
	if err != nil {
		return nil, err
	}
	n := len(head) - 4 + len(batches)
	if n > math.MaxInt32 {
		return nil, fmt.Errorf("wire: %s message of %d bytes exceeds the maximum frame size", kind, n)
	}
	binary.BigEndian.PutUint32(head, uint32(n))
	return [][]byte{head, batches}, nil
}

// Split separates a frame into its JSON and the binary batches that follow.
func Split(data []byte) (text, batches []byte, err error) {
	if len(data) == 0 || data[0] != 0 {
		return data, nil, nil
	}
	if len(data) < 5 || uint64(binary.BigEndian.Uint32(data[1:])) > uint64(len(data)-5) {
		return nil, nil, &FrameError{Reason: "frame is not a JSON object and has no valid binary header"}
	}
	n := 5 + int(binary.BigEndian.Uint32(data[1:]))
	return data[5:n:n], data[n:], nil
}

// Decode unmarshals the payload into a message and attaches any binary batches.
func (e Envelope) Decode(to any) error {
	if err := Unmarshal(e.Payload, to); err != nil {
		return err
	}
	switch m := to.(type) {
	case *Produce:
		m.Batches = e.Batches
	case *FetchReply:
		m.Batches = e.Batches
	}
	return nil
}
