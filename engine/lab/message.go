package lab

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
)

// Message is a Kafka protocol message that tutorial code builds field by field. Integers are big-endian; strings and
// byte arrays are length-prefixed.
type Message []byte

func (m Message) Int16(v int16) Message { return binary.BigEndian.AppendUint16(m, uint16(v)) }
func (m Message) Int32(v int32) Message { return binary.BigEndian.AppendUint32(m, uint32(v)) }
func (m Message) Int64(v int64) Message { return binary.BigEndian.AppendUint64(m, uint64(v)) }
func (m Message) Text(s string) Message { return append(m.Int16(int16(len(s))), s...) }
func (m Message) Bytes(b []byte) Message {
	return append(m.Int32(int32(len(b))), b...)
}

// Reply is the unread part of a message. Each method consumes the next field.
type Reply []byte

func (r *Reply) readBytes(n int) []byte {
	if n < 0 || n > len(*r) {
		panic(fmt.Sprintf("lab: cannot read a %d-byte field with %d bytes left in the message; check the order and sizes of earlier fields", n, len(*r)))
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
