package web_test

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"logbook/engine/client"
	"logbook/engine/internal/testkit/freeport"
	"logbook/engine/server"
	"logbook/engine/server/servertest"
	"logbook/engine/web"
	"logbook/engine/wire"
)

const (
	clusterToken  = "the-cluster-token"
	alicePassword = "alice's password"
)

// credentials are what a client presents.
type credentials struct {
	user, secret string
	certificate  *tls.Certificate
}

// A fetcher returns the bytes that a client gets when it reads the topic from an offset. It keeps
// its connection between calls.
type fetcher func(offset int64, wait time.Duration) string

type connector func(t *testing.T, address string, c credentials, secure *tls.Config) fetcher

// A listener is a port of the broker, with a way to connect to it.
type listener struct {
	name     string
	external bool
	port     func(server.Settings) int
	connect  connector
}

var listeners = []listener{
	{"native", false, func(s server.Settings) int { return s.BrokerPort }, connectNative},
	{"external native", true, func(s server.Settings) int { return s.ExternalPort }, connectNative},
	{"Kafka with PLAIN", false, func(s server.Settings) int { return s.KafkaPort }, kafkaWith(plainLogin)},
	{"Kafka with SCRAM", false, func(s server.Settings) int { return s.KafkaPort }, kafkaWith(scramLogin)},
	{"external Kafka", true, func(s server.Settings) int { return s.KafkaExternalPort }, kafkaWith(plainLogin)},
	{"web", false, func(s server.Settings) int { return s.Port }, connectWeb},
}

func TestEveryListenerAuthenticates(t *testing.T) {
	trusted, trustedFile := newCertificate(t)
	foreign, _ := newCertificate(t)
	mutualTLS := func(s *server.Settings) {
		s.TLSCert, s.TLSKey, s.TLSClientCA = trustedFile, trustedFile, trustedFile
	}
	alice := credentials{user: "alice", secret: alicePassword}
	strangers := []credentials{{user: "alice", secret: "wrong"}, {user: clusterToken, secret: "wrong"}}

	for _, tc := range []struct {
		name         string
		configure    func(*server.Settings)
		externalOnly bool
		valid        credentials
		wrong        []credentials
	}{
		{
			name: "token", configure: func(s *server.Settings) { s.Token = clusterToken },
			valid: credentials{secret: clusterToken}, wrong: []credentials{{secret: "wrong"}},
		},
		{
			name: "password beside a token", configure: func(s *server.Settings) { s.Token = clusterToken },
			valid: alice, wrong: strangers,
		},
		{
			name: "password", configure: func(s *server.Settings) { s.Authenticate = true },
			valid: alice, wrong: strangers,
		},
		{
			name: "ACLs", configure: func(s *server.Settings) { s.SuperUsers = []string{"alice", "admin"} },
			valid: alice, wrong: strangers,
		},
		{
			name: "external password", configure: func(s *server.Settings) { s.ExternalAuthenticate = true },
			externalOnly: true, valid: alice, wrong: strangers,
		},
		{
			name: "certificate", configure: mutualTLS,
			valid: credentials{certificate: trusted}, wrong: []credentials{{certificate: foreign}, alice},
		},
		{
			name:         "external certificate",
			configure:    func(s *server.Settings) { mutualTLS(s); s.TLSExternalOnly = true },
			externalOnly: true,
			valid:        credentials{certificate: trusted},
			wrong:        []credentials{{certificate: foreign}, alice},
		},
		{
			name:      "certificate and password",
			configure: func(s *server.Settings) { mutualTLS(s); s.Authenticate = true },
			valid:     credentials{"alice", alicePassword, trusted},
			wrong:     []credentials{{certificate: trusted}, {"alice", "wrong", trusted}},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			b := startGuarded(t, tc.configure, trusted)
			guarded := slices.DeleteFunc(slices.Clone(listeners), func(l listener) bool {
				return tc.externalOnly && !l.external
			})

			for _, l := range guarded {
				assert.Contains(t, b.connect(l, tc.valid)(0, 0), "record 0", l.name)
				for _, c := range append(tc.wrong, credentials{}) {
					assert.NotContains(t, b.connect(l, c)(0, 0), "record 0", "%s: %+v", l.name, c)
				}
			}
			assert.Contains(t, b.get(credentials{}, "/api/health"), `"ok"`)
			assert.Zero(t, b.log.Count(clusterToken), "a token that was sent as a user name")

			if tc.valid.user == "" {
				return // only a restart revokes a token or a CA
			}
			b.checkRevocation(guarded, tc.valid, func() { b.setPassword("alice", "another password") })
			b.setPassword("alice", alicePassword)
			b.checkRevocation(guarded, tc.valid, func() {
				require.NoError(t, b.admin.DeleteUser(t.Context(), "alice"))
			})
		})
	}
}

// guardedBroker is a broker with all its listeners, the users admin and alice, and a topic.
type guardedBroker struct {
	t        *testing.T
	settings server.Settings
	log      *servertest.Log
	roots    *x509.CertPool
	admin    *client.Client
	end      int64
}

func startGuarded(t *testing.T, configure func(*server.Settings), ca *tls.Certificate) *guardedBroker {
	b := &guardedBroker{t: t, log: &servertest.Log{}, roots: x509.NewCertPool()}
	b.roots.AddCert(ca.Leaf)
	b.settings = server.DefaultSettings()
	s := &b.settings
	s.Data = t.TempDir()

	var pool freeport.Pool
	t.Cleanup(pool.Release)
	for _, port := range []*int{&s.BrokerPort, &s.ExternalPort, &s.KafkaPort, &s.KafkaExternalPort, &s.Port} {
		var err error
		*port, err = pool.Reserve()
		require.NoError(t, err)
	}
	s.ExternalAdvertise = fmt.Sprint("127.0.0.1:", s.ExternalPort)
	s.KafkaExternalAdvertise = fmt.Sprint("127.0.0.1:", s.KafkaExternalPort)

	stop := b.run(credentials{})
	b.setPassword("admin", "admin's password")
	b.setPassword("alice", alicePassword)
	_, err := b.admin.CreateTopic(t.Context(), wire.CreateTopic{Name: "t", Partitions: 1})
	require.NoError(t, err)
	stop()

	configure(s)
	t.Cleanup(b.run(credentials{"admin", "admin's password", ca}))
	b.produce()
	return b
}

// run starts the broker, and connects b.admin.
func (b *guardedBroker) run(admin credentials) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	settings, opened, ended := b.settings, make(chan struct{}), make(chan error, 1)
	settings.Opened = func(*server.Server) { close(opened) }
	go func() { ended <- web.Run(ctx, settings, slog.New(slog.NewTextHandler(b.log, nil))) }()
	select {
	case <-opened:
	case err := <-ended:
		require.NoError(b.t, err)
	}

	var err error
	b.admin, err = client.New(client.Options{
		Brokers: []string{settings.BrokerAddress()}, User: admin.user, Token: admin.secret,
		TLS: b.tlsConfig(false, admin),
	})
	require.NoError(b.t, err)
	return func() {
		b.admin.Close()
		cancel()
		assert.NoError(b.t, <-ended)
	}
}

func (b *guardedBroker) setPassword(user, password string) {
	require.NoError(b.t, b.admin.SetPassword(b.t.Context(), wire.SetPassword{Name: user, Password: password}))
}

// produce writes a record, and returns its value.
func (b *guardedBroker) produce() string {
	value := fmt.Sprint("record ", b.end)
	_, err := b.admin.Produce(b.t.Context(), "t", 0, "quorum", wire.Record{Value: []byte(value)})
	require.NoError(b.t, err)
	b.end++
	return value
}

// checkRevocation checks that connections get nothing after revoke, even if their fetch is already
// waiting, and that those of another user go on.
func (b *guardedBroker) checkRevocation(guarded []listener, c credentials, revoke func()) {
	var idle, others []fetcher
	waiting := make(chan string, len(guarded))
	for _, l := range guarded {
		fetch, wait := b.connect(l, c), b.connect(l, c)
		other := b.connect(l, credentials{"admin", "admin's password", c.certificate})
		for _, f := range []fetcher{fetch, wait, other} {
			require.Contains(b.t, f(0, 0), "record 0", l.name)
		}
		idle, others = append(idle, fetch), append(others, other)

		end := b.end
		go func() { waiting <- wait(end, 20*time.Second) }()
	}

	revoke()
	later := b.produce()

	for i, l := range guarded {
		assert.NotContains(b.t, <-waiting, later)
		assert.NotContains(b.t, idle[i](0, 0), "record 0", l.name)
		assert.Contains(b.t, others[i](b.end-1, 0), later, l.name)
	}
}

func (b *guardedBroker) tlsConfig(external bool, c credentials) *tls.Config {
	if b.settings.TLSCert == "" || b.settings.TLSExternalOnly && !external {
		return nil
	}
	config := &tls.Config{RootCAs: b.roots, MinVersion: tls.VersionTLS12}
	if c.certificate != nil {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return c.certificate, nil
		}
	}
	return config
}

func (b *guardedBroker) connect(l listener, c credentials) fetcher {
	return l.connect(b.t, fmt.Sprint("127.0.0.1:", l.port(b.settings)), c, b.tlsConfig(l.external, c))
}

func (b *guardedBroker) get(c credentials, path string) string {
	return httpGetter(b.t, b.settings.Address(), c, b.tlsConfig(false, c))(path)
}

func connectNative(t *testing.T, address string, c credentials, secure *tls.Config) fetcher {
	hello := wire.Hello{User: c.user, Token: c.secret}
	conn, err := wire.Dialer{Hello: hello, TLS: secure}.Connect(t.Context(), address)
	if err != nil {
		return func(int64, time.Duration) string { return err.Error() }
	}
	t.Cleanup(func() { conn.Close() })

	return func(offset int64, wait time.Duration) string {
		var reply wire.FetchReply
		q := wire.Fetch{Topic: "t", Offset: offset, WaitMS: wait.Milliseconds()}
		if err := conn.Call(t.Context(), "fetch", q, &reply); err != nil {
			return err.Error()
		}
		var values strings.Builder
		for _, r := range reply.Records {
			values.Write(r.Value)
		}
		return values.String()
	}
}

func plainLogin(c credentials) sasl.Mechanism {
	return plain.Auth{User: cmp.Or(c.user, "any"), Pass: c.secret}.AsMechanism()
}

func scramLogin(c credentials) sasl.Mechanism {
	if c.user == "" {
		return plainLogin(c) // the token has no SCRAM credential
	}
	return scram.Auth{User: c.user, Pass: c.secret}.AsSha256Mechanism()
}

func kafkaWith(login func(credentials) sasl.Mechanism) connector {
	return func(t *testing.T, address string, c credentials, secure *tls.Config) fetcher {
		options := []kgo.Opt{kgo.SeedBrokers(address), kgo.DialTLSConfig(secure)}
		if c.secret != "" {
			options = append(options, kgo.SASL(login(c)))
		}
		return connectKafka(t, options)
	}
}

func connectKafka(t *testing.T, options []kgo.Opt) fetcher {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.Fetch), 12) // the last version with topic names
	k, err := kgo.NewClient(append(options, kgo.MaxVersions(versions))...)
	require.NoError(t, err)
	t.Cleanup(k.Close)

	return func(offset int64, wait time.Duration) string {
		p := kmsg.NewFetchRequestTopicPartition()
		p.FetchOffset, p.PartitionMaxBytes = offset, 1<<20
		q := kmsg.NewPtrFetchRequest()
		q.MinBytes, q.MaxWaitMillis = 1, int32(wait.Milliseconds())
		q.Topics = []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		r, err := k.SeedBrokers()[0].Request(t.Context(), q)
		if err != nil {
			return err.Error()
		}
		return string(r.AppendTo(nil))
	}
}

func connectWeb(t *testing.T, address string, c credentials, secure *tls.Config) fetcher {
	get := httpGetter(t, address, c, secure)
	return func(int64, time.Duration) string { return get("/api/v1/records?topic=t") }
}

func httpGetter(t *testing.T, address string, c credentials, secure *tls.Config) func(path string) string {
	browser := &http.Client{Transport: &http.Transport{TLSClientConfig: secure}}
	t.Cleanup(browser.CloseIdleConnections)
	scheme := "http://"
	if secure != nil {
		scheme = "https://"
	}

	return func(path string) string {
		q, err := http.NewRequestWithContext(t.Context(), http.MethodGet, scheme+address+path, nil)
		if err != nil {
			return err.Error()
		}
		if c.secret != "" {
			q.SetBasicAuth(c.user, c.secret)
		}
		r, err := browser.Do(q)
		if err != nil {
			return err.Error()
		}
		defer r.Body.Close()
		body, _ := io.ReadAll(r.Body)
		return string(body)
	}
}

// newCertificate returns a self-signed certificate for 127.0.0.1, and a PEM file with it and its key.
func newCertificate(t *testing.T) (*tls.Certificate, string) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test"},
		NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	require.NoError(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)

	text := slices.Concat(
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}),
	)
	file := filepath.Join(t.TempDir(), "certificate.pem")
	require.NoError(t, os.WriteFile(file, text, 0o600))
	certificate, err := tls.X509KeyPair(text, text)
	require.NoError(t, err)
	return &certificate, file
}
