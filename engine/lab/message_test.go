package lab_test

import (
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/lab"
)

func ExamplePrintChanges() {
	lab.PrintChanges([]byte{1, 2, 3}, []byte{1, 0, 3})
	lab.PrintChanges([]byte{1}, nil)
	// Output:
	// byte 1 was 2 and is 0
	// 1 bytes were sent, and 0 came back
}

func TestExchangeRoundTrip(t *testing.T) {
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
	r, err := lab.Exchange(c, lab.Message{}.Int16(18).Int16(3).Int32(7).Text("me"))
	require.NoError(t, err)
	assert.Equal(t, int32(7), r.Int32())
	assert.Equal(t, int16(18), r.Int16())
	assert.Equal(t, int16(3), r.Int16())
	assert.Equal(t, "a", r.Text())
	assert.EqualValues(t, ln.Addr().(*net.TCPAddr).Port, r.Int64())
	assert.Equal(t, []byte("b"), r.Bytes())
	const want = "lab: cannot read a 2-byte field with 0 bytes left in the response; check the order and sizes of earlier fields"
	assert.PanicsWithValue(t, want, func() { r.Int16() })

	_, err = lab.Exchange(c, lab.Message{}.Int16(99).Int16(0).Int32(8).Text("me"))
	require.ErrorIs(t, err, io.EOF, "nil closes the connection")
}

func TestExchangeTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, broker := net.Pipe()
		go io.Copy(io.Discard, broker)
		_, err := lab.Exchange(client, lab.Message{}.Int16(0))
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.ErrorContains(t, err, "no response within")
	})
}
