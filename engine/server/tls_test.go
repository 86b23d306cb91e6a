package server_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/client"
	"logbook/engine/internal/tlsfiles"
	"logbook/engine/server"
	"logbook/engine/wire"
)

// certificateFiles writes a new certificate and its key.
func certificateFiles(t *testing.T, dir, name string) (certFile, keyFile string) {
	write := func(name, kind string, der []byte) string {
		file := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
		return file
	}
	cert, _ := certificate(t)
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	require.NoError(t, err)
	return write(name+".crt", "CERTIFICATE", cert.Certificate[0]), write(name+".key", "PRIVATE KEY", key)
}

// With mutual TLS, clients without a trusted certificate are rejected, and brokers can still connect to each other.
func TestMutualTLS(t *testing.T) { synctest.Test(t, testMutualTLS) }

func testMutualTLS(t *testing.T) {
	dir := t.TempDir()
	certFile, keyFile := certificateFiles(t, dir, "ours")
	untrustedCert, untrustedKey := certificateFiles(t, dir, "stranger")
	s, err := server.LoadSettings(environment(map[string]string{
		"LOGBOOK_TLS_CERT": certFile, "LOGBOOK_TLS_KEY": keyFile, "LOGBOOK_TLS_CA": certFile, "LOGBOOK_TLS_CLIENT_CA": certFile,
	}))
	require.NoError(t, err)
	cfg, err := s.Config(slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	w := newVirtualNetwork(t, 2, func(c *server.Config) { c.ServerTLS, c.PeerTLS = cfg.ServerTLS, cfg.PeerTLS })
	dial := func(certFile, keyFile string) error {
		own, err := server.ClientTLS(filepath.Join(dir, "ours.crt"))
		require.NoError(t, err)
		require.NoError(t, tlsfiles.WithCertificate(own, certFile, keyFile))
		c, err := client.New(client.Options{Brokers: w.Addresses(), TLS: own, Patience: 5 * time.Second, Dial: w.Dial})
		require.NoError(t, err)
		defer c.Close()
		_, err = c.Metadata(t.Context())
		return err
	}
	require.NoError(t, dial(certFile, keyFile))
	assert.Error(t, dial("", ""))
	assert.Error(t, dial(untrustedCert, untrustedKey))

	own := &tls.Config{RootCAs: cfg.PeerTLS.RootCAs, Certificates: cfg.PeerTLS.Certificates}
	c, err := client.New(client.Options{Brokers: w.Addresses(), TLS: own, Dial: w.Dial})
	require.NoError(t, err)
	defer c.Close()
	_, err = c.CreateTopic(t.Context(), wire.CreateTopic{Name: "t", Partitions: 1, Replication: 2})
	require.NoError(t, err)
	_, err = c.Produce(t.Context(), "t", 0, "all", value("both have it"))
	require.NoError(t, err)

	for name, bad := range map[string]map[string]string{
		"no TLS":   {"LOGBOOK_TLS_CLIENT_CA": certFile},
		"no file":  {"LOGBOOK_TLS_CERT": certFile, "LOGBOOK_TLS_KEY": keyFile, "LOGBOOK_TLS_CLIENT_CA": filepath.Join(dir, "none")},
		"not PEM":  {"LOGBOOK_TLS_CERT": certFile, "LOGBOOK_TLS_KEY": keyFile, "LOGBOOK_TLS_CLIENT_CA": keyFile},
		"no key":   {"LOGBOOK_TLS_CERT": certFile},
		"mismatch": {"LOGBOOK_TLS_CERT": certFile, "LOGBOOK_TLS_KEY": untrustedKey},
	} {
		s, err := server.LoadSettings(environment(bad))
		require.NoError(t, err, name)
		_, err = s.Config(slog.New(slog.DiscardHandler))
		assert.Error(t, err, name)
	}
}

// TLS can be limited to the external listeners.
func TestTLSOnExternalListenersOnly(t *testing.T) {
	certFile, keyFile := certificateFiles(t, t.TempDir(), "ours")
	s, err := server.LoadSettings(environment(map[string]string{
		"LOGBOOK_TLS_CERT": certFile, "LOGBOOK_TLS_KEY": keyFile, "LOGBOOK_TLS_EXTERNAL_ONLY": "true", "LOGBOOK_DATA": t.TempDir(),
	}))
	require.NoError(t, err)
	cfg, err := s.Config(slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	b, err := server.Open(cfg)
	require.NoError(t, err)
	listen := func() net.Listener {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		return ln
	}
	inside, outside, kafkaInside, kafkaOutside := listen(), listen(), listen(), listen()
	b.ServeExternal(outside, "")
	b.ServeKafka(kafkaInside)
	b.ServeKafkaExternal(kafkaOutside, "")
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- b.Serve(ctx, inside) }()
	defer func() { stop(); require.NoError(t, <-ended) }()

	own, err := server.ClientTLS(certFile)
	require.NoError(t, err)
	for _, at := range []struct {
		ln    net.Listener
		tls   *tls.Config
		works bool
	}{{inside, nil, true}, {outside, own, true}, {outside, nil, false}, {inside, own, false}} {
		c, err := client.New(client.Options{Brokers: []string{at.ln.Addr().String()}, TLS: at.tls, Patience: 300 * time.Millisecond})
		require.NoError(t, err)
		_, err = c.Metadata(t.Context())
		assert.Equal(t, at.works, err == nil, "%v", err)
		require.NoError(t, c.Close())
	}
	ping := func(ln net.Listener, opts ...kgo.Opt) error {
		c, err := kgo.NewClient(append(opts, kgo.SeedBrokers(ln.Addr().String()), kgo.RequestRetries(0))...)
		require.NoError(t, err)
		defer c.Close()
		return c.Ping(t.Context())
	}
	assert.NoError(t, ping(kafkaInside))
	assert.NoError(t, ping(kafkaOutside, kgo.DialTLSConfig(own)))
	assert.Error(t, ping(kafkaOutside))
}

// Certificates and keys load in the usual formats, or fail with an error that names the cause.
func TestCertificateFileFormats(t *testing.T) {
	dir := t.TempDir()
	certFile, keyFile := certificateFiles(t, dir, "ours")
	otherCert, otherKey := certificateFiles(t, dir, "other")
	read := func(file string) string {
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		return string(data)
	}
	cert, key := read(certFile), read(keyFile)
	block, _ := pem.Decode([]byte(cert))
	keyBlock, _ := pem.Decode([]byte(key))
	encrypted := string(pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte("x")}))
	for name, c := range map[string]struct{ cert, key, want string }{
		"Windows":        {strings.ReplaceAll(cert, "\n", "\r\n"), key, ""},
		"indented":       {strings.ReplaceAll("\n"+cert, "\n", "\n    "), key, "convert the file with"},
		"DER":            {string(block.Bytes), string(keyBlock.Bytes), ""},
		"base64 of it":   {base64.StdEncoding.EncodeToString([]byte(cert)) + "\n", base64.StdEncoding.EncodeToString(keyBlock.Bytes), ""},
		"openssl's X509": {strings.ReplaceAll(cert, "CERTIFICATE", "X509 CERTIFICATE"), key, ""},
		"openssl's trusted": {
			string(pem.EncodeToMemory(&pem.Block{Type: "TRUSTED CERTIFICATE", Bytes: append(block.Bytes[:len(block.Bytes):len(block.Bytes)], 0x30, 0)})), key, "",
		},
		"in one file":         {key + cert, key + cert, ""},
		"reversed chain":      {read(otherCert) + cert, key, ""},
		"text before":         {"subject=CN = localhost\n" + cert, key, ""},
		"an encrypted key":    {cert, encrypted, "encrypted with a passphrase"},
		"swapped":             {key, cert, "files are swapped"},
		"the key of another":  {cert, read(otherKey), "does not match the certificate"},
		"no key":              {cert, cert, "contains no private key (found: certificate)"},
		"empty":               {"", key, "is empty"},
		"cut off":             {cert[:len(cert)/2], key, "corrupt or truncated"},
		"something else":      {"hello", key, "contains no PEM certificate or key"},
		"something in binary": {"0\x82\x01\x01", key, "pkcs12"},
	} {
		vars := map[string]string{"LOGBOOK_TLS_CERT": filepath.Join(dir, "c"), "LOGBOOK_TLS_KEY": filepath.Join(dir, "k")}
		require.NoError(t, os.WriteFile(vars["LOGBOOK_TLS_CERT"], []byte(c.cert), 0o600))
		require.NoError(t, os.WriteFile(vars["LOGBOOK_TLS_KEY"], []byte(c.key), 0o600))
		s, err := server.LoadSettings(environment(vars))
		require.NoError(t, err, name)
		_, err = s.Config(slog.New(slog.DiscardHandler))
		if c.want == "" {
			assert.NoError(t, err, name)
		} else {
			assert.ErrorContains(t, err, c.want, name)
		}
	}
}
