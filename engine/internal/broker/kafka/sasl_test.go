package kafka_test

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"logbook/engine/internal/broker/kafka"
)

// If a token is configured, a client must authenticate before any other request.
func TestTokenAuthentication(t *testing.T) {
	b := start(t, func(c *kafka.Config) { c.Token = "sixteen characters" })
	good := b.client(kgo.SASL(plain("anybody", "sixteen characters")))
	require.NoError(t, good.ProduceSync(testContext(t), &kgo.Record{Topic: "t", Value: []byte("x")}).FirstErr())
	bad := b.client(kgo.SASL(plain("anybody", "wrong")), kgo.RequestRetries(0))
	_, err := kmsg.NewPtrMetadataRequest().RequestWith(testContext(t), bad)
	require.ErrorIs(t, err, kerr.SaslAuthenticationFailed)
	none := b.client(kgo.RequestRetries(0))
	_, err = kmsg.NewPtrMetadataRequest().RequestWith(testContext(t), none)
	require.Error(t, err)
}

func TestRawTokensAfterHandshakeV0(t *testing.T) {
	const token = "sixteen characters"
	b := start(t, func(c *kafka.Config) { c.Token = token })
	user := kadm.UpsertSCRAM{User: "alice", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}
	_, err := kadm.NewClient(b.client(kgo.SASL(plain("any", token)))).AlterUserSCRAMs(testContext(t), nil, []kadm.UpsertSCRAM{user})
	require.NoError(t, err)
	login := func(m sasl.Mechanism) error {
		conn, err := net.Dial("tcp", b.address)
		require.NoError(t, err)
		defer conn.Close()
		exchange := func(frame []byte) ([]byte, error) {
			var size uint32
			_, err := conn.Write(frame)
			if err = errors.Join(err, binary.Read(conn, binary.BigEndian, &size)); err != nil {
				return nil, err
			}
			return io.ReadAll(io.LimitReader(conn, int64(size)))
		}
		_, err = exchange(kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.SASLHandshakeRequest{Mechanism: m.Name()}, 1))
		require.NoError(t, err)
		session, message, err := m.Authenticate(t.Context(), b.address)
		for done := false; !done && err == nil; {
			if message, err = exchange(append(binary.BigEndian.AppendUint32(nil, uint32(len(message))), message...)); err == nil {
				done, message, err = session.Challenge(message)
			}
		}
		if err == nil {
			_, err = exchange(kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.MetadataRequest{Version: 4}, 2))
		}
		return err
	}
	require.NoError(t, login(plain("alice", "secret")))
	require.NoError(t, login(scram.Auth{User: "alice", Pass: "secret"}.AsSha256Mechanism()))
	require.Error(t, login(plain("alice", "wrong")))
	require.Error(t, login(scram.Auth{User: "alice", Pass: "wrong"}.AsSha256Mechanism()))
}
