package wire

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
)

// Version is the protocol's version.
const Version = 1

// Envelope is a parsed frame whose payload is not yet decoded.
type Envelope struct {
	Version int             `json:"v"`
	ID      uint64          `json:"id"`
	Type    string          `json:"type"`
	Payload json.RawMessage `json:"payload"`
	Batches []byte          `json:"-"` // binary record batches that follow the JSON
}

// DefaultMaxFrame is the default frame size limit in bytes.
const DefaultMaxFrame = 16 << 20

// FrameTooLargeError reports a length prefix over the limit. It also occurs when the other end speaks a different
// protocol, whose first bytes are misread as a length.
type FrameTooLargeError struct {
	Length uint32
	Limit  int
}

func (e *FrameTooLargeError) Error() string {
	return fmt.Sprintf("wire: frame of %d bytes is too large (the limit is %d); "+
		"send less data, use the Kafka protocol for larger records, or check that the client uses the native protocol", e.Length, e.Limit)
}

// FrameError reports a malformed frame.
type FrameError struct {
	Reason string
	Err    error
}

func (e *FrameError) Error() string {
	if e.Err != nil {
		return fmt.Sprintf("wire: %s: %v", e.Reason, e.Err)
	}
	return "wire: " + e.Reason
}

func (e *FrameError) Unwrap() error { return e.Err }

// ReadLength reads a frame's length prefix and checks it against limit. It returns io.EOF if the connection closed between frames.
func ReadLength(r io.Reader, limit int) (int, error) {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, err
	}
	n := binary.BigEndian.Uint32(head[:])
	if int64(n) > int64(limit) {
		return 0, &FrameTooLargeError{Length: n, Limit: limit}
	}
	return int(n), nil
}

// ReadBody reads the rest of a frame into buf, which grows as bytes arrive.
func ReadBody(r io.Reader, n int, buf *bytes.Buffer) error {
	buf.Reset()
	for buf.Len() < n {
		next := min(n-buf.Len(), max(1<<20, 7*buf.Len())) // grow quickly, because each step copies the buffer
		buf.Grow(next)
		got, err := io.ReadFull(r, buf.AvailableBuffer()[:next])
		buf.Write(buf.AvailableBuffer()[:got])
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Parse decodes a frame into an Envelope, leaving the payload undecoded.
func Parse(data []byte) (Envelope, error) {
	data, batches, err := Split(data)
	if err != nil {
		return Envelope{}, err
	}
	e, err := parseJSON(data)
	e.Batches = batches
	return e, err
}

func parseJSON(data []byte) (Envelope, error) {
	if e, ok := parseCanonical(data); ok {
		return e, nil
	}
	e := Envelope{Version: Version} // a frame without a version field is treated as version 1
	err := json.Unmarshal(data, &e)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field != "" {
		return e, &FrameError{
			Reason: fmt.Sprintf("frame is not a JSON object of the expected form: %s is a JSON %s; "+
				"a valid frame is {\"v\":1,\"id\":1,\"type\":\"metadata\",\"payload\":{}}", wrong.Field, wrong.Value),
		}
	}
	if err != nil {
		return e, &FrameError{Reason: "frame is not a JSON object of the expected form", Err: err}
	}
	switch {
	case e.Version != Version:
		return e, &FrameError{Reason: fmt.Sprintf("unsupported protocol version %d; expected %d", e.Version, Version)}
	case e.Type == "":
		return e, &FrameError{Reason: "frame has no type"}
	}
	return e, nil
}

// parseCanonical is the fast path for frames with exactly the field order and spacing that this package writes. It
// avoids scanning the payload twice.
func parseCanonical(data []byte) (Envelope, bool) {
	e := Envelope{Version: Version}
	rest, ok := bytes.CutPrefix(data, []byte(`{"v":1,"id":`))
	if !ok || len(rest) == 0 || rest[len(rest)-1] != '}' {
		return e, false
	}
	number, rest, ok := bytes.Cut(rest, []byte(`,"type":"`))
	if !ok || len(number) > 20 {
		return e, false
	}
	var err error
	if e.ID, err = strconv.ParseUint(string(number), 10, 64); err != nil {
		return e, false
	}
	kind, rest, ok := bytes.Cut(rest, []byte(`","payload":`))
	if !ok || len(kind) == 0 || len(kind) > 64 || bytes.IndexFunc(kind, func(r rune) bool { return r != '_' && (r < 'a' || r > 'z') }) >= 0 {
		return e, false
	}
	e.Type, e.Payload = string(kind), rest[:len(rest)-1]
	return e, len(e.Payload) > 1 && e.Payload[0] == '{'
}

// Read reads a frame of at most limit bytes.
func Read(r io.Reader, limit int) (Envelope, error) {
	n, err := ReadLength(r, limit)
	if err != nil {
		return Envelope{}, err
	}
	var buf bytes.Buffer
	if err := ReadBody(r, n, &buf); err != nil {
		return Envelope{}, err
	}
	return Parse(buf.Bytes())
}

// Append encodes a frame onto dst.
func Append(dst []byte, id uint64, kind string, payload any) ([]byte, error) {
	body, err := json.Marshal(payload)
	if err != nil {
		return dst, fmt.Errorf("wire: encoding %s message: %w", kind, err)
	}
	name, err := json.Marshal(kind)
	if err != nil {
		return dst, fmt.Errorf("wire: encoding %s message: %w", kind, err)
	}
	start := len(dst)
	dst = append(slices.Grow(dst, len(body)+80), 0, 0, 0, 0)
	dst = fmt.Appendf(dst, `{"v":%d,"id":%d,"type":%s,"payload":`, Version, id, name)
	dst = append(append(dst, body...), '}')
	if len(dst)-start-4 > math.MaxInt32 {
		return dst[:start], fmt.Errorf("wire: %s message of %d bytes exceeds the maximum frame size", kind, len(body))
	}
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst, nil
}

// Write writes a frame.
func Write(w io.Writer, id uint64, kind string, payload any) error {
	frame, err := Append(nil, id, kind, payload)
	if err != nil {
		return err
	}
	_, err = w.Write(frame)
	return err
}
