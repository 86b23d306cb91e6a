package lab

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"time"
)

// Message is a Kafka protocol message that tutorial code builds field by field. Integers are big-endian; strings and
// byte arrays are length-prefixed.
type Message []byte

func (m Message) Int8(v int8) Message   { return append(m, byte(v)) }
func (m Message) Int16(v int16) Message { return binary.BigEndian.AppendUint16(m, uint16(v)) }
func (m Message) Int32(v int32) Message { return binary.BigEndian.AppendUint32(m, uint32(v)) }
func (m Message) Int64(v int64) Message { return binary.BigEndian.AppendUint64(m, uint64(v)) }
func (m Message) Text(s string) Message { return append(m.Int16(int16(len(s))), s...) }
func (m Message) Bytes(b []byte) Message {
	return append(m.Int32(int32(len(b))), b...)
}

// Reply is the unread part of a response. Each method consumes the next field.
type Reply []byte

func (r *Reply) readBytes(n int) []byte {
	if n < 0 || n > len(*r) {
		panic(fmt.Sprintf("lab: cannot read a %d-byte field with %d bytes left in the response; check the order and sizes of earlier fields", n, len(*r)))
	}
	field := (*r)[:n]
	*r = (*r)[n:]
	return field
}

func (r *Reply) Int16() int16 { return int16(binary.BigEndian.Uint16(r.readBytes(2))) }
func (r *Reply) Int32() int32 { return int32(binary.BigEndian.Uint32(r.readBytes(4))) }
func (r *Reply) Int64() int64 { return int64(binary.BigEndian.Uint64(r.readBytes(8))) }

// Text reads a length-prefixed string. A null string reads as "".
func (r *Reply) Text() string { return string(r.readBytes(int(max(r.Int16(), 0)))) }

// Bytes reads a length-prefixed byte array. A null array reads as empty.
func (r *Reply) Bytes() []byte { return r.readBytes(int(max(r.Int32(), 0))) }

// replyTimeout bounds connecting to a broker and waiting for a response.
const replyTimeout = 20 * time.Second

// maxReplyBytes is the largest response that Exchange accepts. A larger length prefix usually means that the server
// speaks another protocol, such as HTTP.
const maxReplyBytes = 256 << 20

// Exchange sends a length-prefixed request and returns the response without its length prefix. If no response arrives
// within 20 seconds, it closes the connection and returns an error.
func Exchange(c net.Conn, request Message) (reply Reply, err error) {
	// Enforce the timeout with a timer, because SetDeadline would overwrite any deadline that the caller has set.
	timeout := time.AfterFunc(replyTimeout, func() { c.Close() })
	defer func() {
		if !timeout.Stop() {
			err = fmt.Errorf("lab: no response within %v from %v (brokers do not respond to Produce requests with acks=0): %w",
				replyTimeout, c.RemoteAddr(), os.ErrDeadlineExceeded)
		}
	}()
	if _, err := c.Write(Message{}.Bytes(request)); err != nil {
		return nil, err
	}
	var size [4]byte
	if _, err := io.ReadFull(c, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n > maxReplyBytes {
		return nil, fmt.Errorf("lab: the response from %v has the invalid length prefix %q; check that this is the broker's Kafka port", c.RemoteAddr(), size[:])
	}
	reply = make(Reply, n)
	_, err = io.ReadFull(c, reply)
	return reply, err
}

// AwaitTopic sends Metadata requests until the topic's first partition has a leader. If the broker creates topics
// automatically, the first request creates the topic.
func AwaitTopic(c net.Conn, topic string) {
	for range 500 {
		r := Must(Exchange(c, Message{}.Int16(3).Int16(1).Int32(0).Text("lab").Int32(1).Text(topic)))
		r.Int32() // skip the correlation id
		for range r.Int32() {
			r.Int32() // skip the broker's id; its host, port and rack follow
			r.Text()
			r.Int32()
			r.Text()
		}
		r.Int32() // skip the controller id
		r.Int32() // skip the topic count
		errorCode := r.Int16()
		r.Text()
		r.readBytes(1) // skip the topic's is_internal flag
		if errorCode == 0 && r.Int32() > 0 && r.Int16() == 0 {
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
	panic(fmt.Sprintf("lab: topic %q still has no leader after 10s", topic))
}

// Connect dials a Kafka broker and waits until the topic has a leader; see AwaitTopic.
func Connect(address, topic string) net.Conn {
	c := Must(net.DialTimeout("tcp", address, replyTimeout))
	AwaitTopic(c, topic)
	return c
}

// PrintChanges compares the bytes sent to a broker with those read back, and prints each position at which they
// differ.
func PrintChanges(sent, back []byte) {
	if len(sent) != len(back) {
		fmt.Printf("%d bytes were sent, and %d came back\n", len(sent), len(back))
	}
	for i := range min(len(sent), len(back)) {
		if sent[i] != back[i] {
			fmt.Printf("byte %d was %d and is %d\n", i, sent[i], back[i])
		}
	}
}

// Answer is a minimal Kafka server that runs until ln is closed. For each request it calls handler with the API key,
// API version, correlation id and the listener's port, and sends the result with a length prefix. A nil result closes
// the connection.
func Answer(ln net.Listener, handler func(key, version int16, id, port int32) Message) {
	for {
		c, err := ln.Accept()
		if err != nil {
			return
		}
		go func() {
			defer c.Close()
			var size [4]byte
			for {
				if _, err := io.ReadFull(c, size[:]); err != nil {
					return
				}
				n := binary.BigEndian.Uint32(size[:])
				if n < 8 || n > 1<<20 {
					return
				}
				q := make(Reply, n)
				if _, err := io.ReadFull(c, q); err != nil {
					return
				}
				r := handler(q.Int16(), q.Int16(), q.Int32(), int32(ln.Addr().(*net.TCPAddr).Port))
				if r == nil {
					return
				}
				if _, err := c.Write(Message{}.Bytes(r)); err != nil {
					return
				}
			}
		}()
	}
}
