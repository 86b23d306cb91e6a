package lab_test

import (
	"io"
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/lab"
)

// exchange sends a request, and returns the response without its length prefix.
func exchange(c net.Conn, request lab.Message) (lab.Reply, error) {
	if _, err := c.Write(lab.Message{}.Bytes(request)); err != nil {
		return nil, err
	}

	size := make(lab.Reply, 4)
	if _, err := io.ReadFull(c, size); err != nil {
		return nil, err
	}
	reply := make(lab.Reply, size.Int32())
	_, err := io.ReadFull(c, reply)
	return reply, err
}

func TestAnswer(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer ln.Close()
	go lab.Answer(ln, func(key, version int16, id, port int32) lab.Message {
		if key == 99 {
			return nil
		}
		return lab.Message{}.Int32(id).Int16(key).Int16(version).Text("a").Int64(int64(port)).Bytes([]byte("b"))
	})
	c, err := net.Dial("tcp", ln.Addr().String())
	require.NoError(t, err)
	defer c.Close()
	r, err := exchange(c, lab.Message{}.Int16(18).Int16(3).Int32(7).Text("me"))
	require.NoError(t, err)
	assert.Equal(t, int32(7), r.Int32())
	assert.Equal(t, int16(18), r.Int16())
	assert.Equal(t, int16(3), r.Int16())
	assert.Equal(t, "a", r.Text())
	assert.EqualValues(t, ln.Addr().(*net.TCPAddr).Port, r.Int64())
	assert.Equal(t, []byte("b"), r.Bytes())
	const want = "lab: cannot read a 2-byte field with 0 bytes left in the message; check the order and sizes of earlier fields"
	assert.PanicsWithValue(t, want, func() { r.Int16() })

	_, err = exchange(c, lab.Message{}.Int16(99).Int16(0).Int32(8).Text("me"))
	require.ErrorIs(t, err, io.EOF, "nil closes the connection")
}
