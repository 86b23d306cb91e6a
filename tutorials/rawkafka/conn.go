package rawkafka

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"time"

	"logbook/engine/lab"
	"logbook/engine/record"
)

// timeout bounds a connection's lifetime, and the attempts of Retry.
const timeout = 15 * time.Second

// ErrClosed is the panic value of [Send] when the broker closes the connection instead of responding.
var ErrClosed = errors.New("the broker closed the connection, as it does when it cannot parse a request; check the version, and each field's type and order")

// Dial connects to a broker. Reads and writes fail after 15 seconds.
func Dial(address string) net.Conn {
	conn := lab.Must(net.DialTimeout("tcp", address, timeout))
	lab.Check(conn.SetDeadline(time.Now().Add(timeout)))
	return conn
}

// Frame fills in a request's first field, its length, and returns its bytes.
func (m *Message) Frame() []byte {
	be.PutUint32(m.data, uint32(len(m.data)-4))
	m.fields[0].Value = fmt.Sprint(len(m.data) - 4)
	return m.data
}

// Send sends a request on a new connection and returns the response, positioned after its header.
func Send(address string, request *Message) *Message {
	if slices.ContainsFunc(request.fields, func(f record.Field) bool { return f.Name == "acks" && f.Value == "0" }) {
		panic("a broker never responds to a Produce request with acks=0, so Send has nothing to return; use 1, or -1 for all replicas")
	}
	body, err := exchange(address, request.Frame())
	if errors.Is(err, os.ErrDeadlineExceeded) {
		panic(fmt.Sprintf("no response within %v; check the request's timeouts, such as max_wait_ms", timeout))
	}
	if err != nil {
		panic(ErrClosed)
	}
	return Response(body)
}

// Response returns the response with the given body, positioned after its header.
func Response(body []byte) *Message {
	r := &Message{data: append(be.AppendUint32(nil, uint32(len(body))), body...)}
	r.Int32("length")
	r.Int32("correlation_id")
	return r
}

// SendFrame sends a length, which need not be true, and a body. It returns the body of the response, "connection closed"
// or "still waiting".
func SendFrame(address string, length int, body string) string {
	response, err := exchange(address, append(be.AppendUint32(nil, uint32(length)), body...))
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return "still waiting"
	case err != nil:
		return "connection closed"
	}
	return string(response)
}

func exchange(address string, frame []byte) (body []byte, err error) {
	conn := Dial(address)
	defer conn.Close()
	if _, err := conn.Write(frame); err != nil {
		return nil, err
	}
	var size uint32
	if err := binary.Read(conn, be, &size); err != nil {
		return nil, err
	}
	body, err = io.ReadAll(io.LimitReader(conn, int64(size)))
	if err == nil && len(body) < int(size) {
		err = io.ErrUnexpectedEOF
	}
	return body, err
}

// Retry calls try, which returns the name of an error code, until that is NONE. It panics at once on an error that
// cannot go away by itself, and after 15 seconds on one that can.
func Retry(try func() (errorName string)) {
	for deadline := time.Now().Add(timeout); ; time.Sleep(20 * time.Millisecond) {
		switch name := try(); name {
		case "NONE":
			return
		case "UNKNOWN_TOPIC_OR_PARTITION", "LEADER_NOT_AVAILABLE", "NOT_LEADER_OR_FOLLOWER", "REQUEST_TIMED_OUT":
			if time.Now().After(deadline) {
				panic(fmt.Sprintf("the request still fails with %s after %v", name, timeout))
			}
		default:
			panic("the request fails with " + name + ", which a retry cannot fix")
		}
	}
}
