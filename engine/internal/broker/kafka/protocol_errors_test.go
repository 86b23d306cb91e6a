package kafka_test

import (
	"io"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/kafka"
	"logbook/engine/server/servertest"
)

// After a protocol error the client sees only a closed connection, so the broker logs the reason, at most once a
// minute.
func TestProtocolErrorsAreLogged(t *testing.T) {
	log := &servertest.Log{}
	b := start(t, func(c *kafka.Config) { c.Logger = slog.New(slog.NewTextHandler(log, nil)) })
	old := kmsg.NewPtrMetadataRequest()
	old.SetVersion(4)
	create := kmsg.NewPtrCreateTopicsRequest()
	create.SetVersion(1)
	f := kmsg.NewRequestFormatter(kmsg.FormatterClientID("old"))
	for _, c := range []struct{ sent, want string }{
		{"GET / HTTP/1.1\r\nHost: x\r\n\r\n", "an HTTP request"},
		{"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", "the client uses TLS"},
		{"\x00\x00\x00\x20{\"v\":1,\"id\":1,\"type\":\"hello\"}   ", "a client of Logbook's protocol"},
		{"\x7f\xff\xff\xff", "invalid request size 2147483647; it must be from 8 to 104857600 bytes"},
		{string(f.AppendRequest(nil, create, 1)), "CreateTopics version 1 is not supported; as in Kafka 4, the minimum is 2"},
	} {
		for range 3 {
			nc, err := net.Dial("tcp", b.address)
			require.NoError(t, err)
			_, err = io.WriteString(nc, c.sent)
			require.NoError(t, err)
			require.NoError(t, nc.SetReadDeadline(time.Now().Add(10*time.Second)))
			answer, _ := io.ReadAll(nc)
			assert.Empty(t, answer)
			nc.Close()
		}
		require.Eventually(t, func() bool { return log.Count(c.want) > 0 }, 10*time.Second, time.Millisecond, c.want)
		assert.Equal(t, 1, log.Count(c.want), c.want)
	}
	assert.Zero(t, b.roundTrip(old, 4).(*kmsg.MetadataResponse).ThrottleMillis)
	assert.Zero(t, log.Count("Metadata"))
}
