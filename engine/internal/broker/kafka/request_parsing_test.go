package kafka_test

import (
	"encoding/binary"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/kafka"
)

// Malformed input closes only the connection that sent it.
func TestMalformedRequests(t *testing.T) {
	b := start(t, nil)
	c := b.client()
	require.NoError(t, c.Ping(testContext(t)))
	frame := func(body ...byte) []byte {
		return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
	}
	for name, bytes := range map[string][]byte{
		"a huge length":         {0x7f, 0xff, 0xff, 0xff, 0, 0},
		"a negative length":     {0xff, 0xff, 0xff, 0xff},
		"HTTP":                  []byte("GET / HTTP/1.1\r\n\r\n"),
		"no header":             frame(0, 0, 0, 0, 0, 0, 0, 0),
		"an unknown key":        frame(0x70, 0, 0, 0, 0, 0, 0, 1, 0xff, 0xff),
		"a future version":      frame(0, 3, 0x70, 0, 0, 0, 0, 1, 0xff, 0xff),
		"a long client id":      frame(0, 3, 0, 1, 0, 0, 0, 1, 0x7f, 0xff),
		"an array of billions":  frame(0, 3, 0, 1, 0, 0, 0, 1, 0xff, 0xff, 0x7f, 0xff, 0xff, 0xff),
		"a large plain request": append([]byte{5, 0, 0, 0, 0, 3, 0, 1}, make([]byte, 100)...),
	} {
		nc, err := net.Dial("tcp", b.address)
		require.NoError(t, err)
		_, _ = nc.Write(bytes)
		_ = nc.SetReadDeadline(time.Now().Add(10 * time.Second))
		_, err = io.ReadAll(nc)
		assert.NotErrorIs(t, err, os.ErrDeadlineExceeded, name)
		nc.Close()
		require.NoError(t, c.Ping(testContext(t)), name)
	}
	// An unsupported ApiVersions version gets a v0 response.
	nc, err := net.Dial("tcp", b.address)
	require.NoError(t, err)
	defer nc.Close()
	_, _ = nc.Write(frame(0, 18, 0x70, 0, 0, 0, 0, 7, 0xff, 0xff))
	head := make([]byte, 10)
	_, err = io.ReadFull(nc, head)
	require.NoError(t, err)
	assert.Equal(t, []byte{0, 0, 0, 7, 0, 35}, head[4:10])
}

// Every advertised API version gets a response.
func TestEveryVersionOfEveryRequestIsAnswered(t *testing.T) {
	b := start(t, nil)
	c := b.client()
	require.NoError(t, c.ProduceSync(testContext(t), &kgo.Record{Topic: "t"}).FirstErr())
	for _, k := range kafka.Keys() {
		if kmsg.Key(k[0]) == kmsg.SASLAuthenticate || kmsg.Key(k[0]) == kmsg.SASLHandshake {
			continue // franz-go does not let callers send SASL requests directly
		}
		for v := k[1]; v <= k[2]; v++ {
			q := kmsg.RequestForKey(k[0])
			if p, ok := q.(*kmsg.ProduceRequest); ok {
				p.Acks = -1
			}
			b.roundTrip(q, v)
		}
	}
}
