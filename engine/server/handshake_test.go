package server_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"math/big"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/server"
	"logbook/engine/server/servertest"
	"logbook/engine/wire"
)

func TestTokenAndTLS(t *testing.T) { synctest.Test(t, testTokenAndTLS) }

func testTokenAndTLS(t *testing.T) {
	cert, pool := certificate(t)
	w := newVirtualNetwork(t, 3, func(c *server.Config) {
		c.Token = "a token of some length"
		c.ServerTLS = &tls.Config{Certificates: []tls.Certificate{cert}}
		c.PeerTLS = &tls.Config{RootCAs: pool}
	})
	with := func(token string, cfg *tls.Config) error {
		c, err := client.New(client.Options{Brokers: []string{w.Address(1)}, Token: token, TLS: cfg, Patience: 5 * time.Second, Dial: w.Dial})
		require.NoError(t, err)
		defer c.Close()
		_, err = c.Metadata(t.Context())
		return err
	}
	require.NoError(t, with("a token of some length", &tls.Config{RootCAs: pool}))
	assert.ErrorContains(t, with("another token of length", &tls.Config{RootCAs: pool}), "invalid token")
	assert.ErrorContains(t, with("a token of some length", nil), "requires TLS")
	assert.ErrorContains(t, with("a token of some length", &tls.Config{}), "certificate")
	// Create a replicated topic to check that the brokers can connect to each other with TLS and a token enabled.
	c, err := client.New(client.Options{Brokers: []string{w.Address(1)}, Token: "a token of some length", TLS: &tls.Config{RootCAs: pool}, Dial: w.Dial})
	require.NoError(t, err)
	defer c.Close()
	w.eventually("the topic is created", func() bool {
		_, err := c.CreateTopic(t.Context(), wire.CreateTopic{Name: "t", Partitions: 1, Replication: 3})
		return err == nil
	})
	_, err = c.Produce(t.Context(), "t", 0, "quorum", value("x"))
	require.NoError(t, err)

	// Requests before authentication are rejected.
	plaintext, err := w.Dial(t.Context(), "tcp", w.Address(1))
	require.NoError(t, err)
	conn := tls.Client(plaintext, &tls.Config{RootCAs: pool, ServerName: "127.0.0.1"})
	defer conn.Close()
	require.NoError(t, wire.Write(conn, 1, "metadata", wire.Metadata{}))
	e, err := wire.Read(conn, 10_000)
	require.NoError(t, err)
	assert.Contains(t, string(e.Payload), "unauthorized")
}

func certificate(t *testing.T) (tls.Certificate, *x509.CertPool) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	tmpl := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "logbook test"}, NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, &key.PublicKey, key)
	require.NoError(t, err)
	pool := x509.NewCertPool()
	require.True(t, pool.AppendCertsFromPEM(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, pool
}

// The broker counts the connections that it drops at the connection limit, on both its native and its Kafka listener.
// It logs a single warning, which mentions LOGBOOK_MAX_CONNECTIONS.
func TestConnectionLimitIsReported(t *testing.T) {
	log := &servertest.Log{}
	n := newNetwork(t, 1, func(c *server.Config) {
		c.MaxConnections, c.Logger = 4, slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	})
	kafka, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer kafka.Close()
	go n.Server(1).Kafka().Serve(kafka)
	for i, address := range []string{n.Address(1), kafka.Addr().String()} {
		before := n.Server(1).Counters().Refused
		for range 4 {
			dial(t, address)
		}
		assert.Equal(t, i > 0, log.Count("LOGBOOK_MAX_CONNECTIONS") > 0)
		for range 6 {
			dial(t, address)
		}
		n.eventually("the dropped connections are counted", func() bool { return n.Server(1).Counters().Refused >= before+6 })
	}
	assert.Equal(t, 1, log.Count("LOGBOOK_MAX_CONNECTIONS"))
}
