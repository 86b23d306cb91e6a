package client_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/record"
	"logbook/engine/server"
	"logbook/engine/server/servertest"
	"logbook/engine/wire"
)

// listen accepts connections on a free port and calls serveConn for each. It returns the address.
func listen(t *testing.T, serveConn func(net.Conn)) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { ln.Close() })
	go func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			go serveConn(c)
		}
	}()
	return ln.Addr().String()
}

// startFakeBroker starts a broker that calls handleRequest for each request. If that returns an empty response type,
// the broker closes the connection.
func startFakeBroker(t *testing.T, handleRequest func(self string, e wire.Envelope) (string, any)) string {
	self := make(chan string, 1)
	address := listen(t, func(c net.Conn) {
		defer c.Close()
		me := <-self
		self <- me
		for {
			e, err := wire.Read(c, wire.DefaultMaxFrame)
			if err != nil {
				return
			}
			kind, reply := e.Type, any(wire.HelloReply{Broker: 1, Version: wire.Version})
			if e.Type != "hello" {
				kind, reply = handleRequest(me, e)
			}
			if kind == "" {
				return
			}
			pieces, err := wire.Pieces(e.ID, kind, reply)
			if !assert.NoError(t, err) {
				return
			}
			frame := net.Buffers(pieces)
			if _, err := frame.WriteTo(c); err != nil {
				return
			}
		}
	})
	self <- address
	return address
}

func metadata(self string) wire.MetadataReply {
	return wire.MetadataReply{
		Brokers: []wire.Broker{{ID: 1, Address: self, Alive: true}},
		Topics:  []wire.Topic{{Name: "t", Partitions: []wire.Partition{{Leader: 1}}}},
	}
}

func dial(t *testing.T, opt client.Options, brokers ...string) *client.Client {
	opt.Brokers = brokers
	c, err := client.New(opt)
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// A hung first bootstrap broker delays only the first request.
func TestHungBootstrapBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &fakeCluster{dials: map[string]int{}, answer: map[string]func(int, wire.Envelope) (string, any){
			"hung:1": func(int, wire.Envelope) (string, any) { return "", nil },
			"good:1": func(_ int, e wire.Envelope) (string, any) {
				if e.Type == "hello" {
					return e.Type, wire.HelloReply{Broker: 1, Version: wire.Version}
				}
				return e.Type, metadata("good:1")
			},
		}}
		c := w.client(t, 10*time.Second, "hung:1", " good:1 ")
		for range 20 {
			_, err := c.Metadata(t.Context())
			require.NoError(t, err)
		}
		assert.Equal(t, 1, w.dials["hung:1"])
	})
}

func TestRedirectLoopBacksOff(t *testing.T) {
	t.Parallel()
	var asked atomic.Int32
	var other [2]atomic.Pointer[string]
	serve := func(i int) string {
		return startFakeBroker(t, func(self string, e wire.Envelope) (string, any) {
			if e.Type == "metadata" {
				return "metadata", metadata(self)
			}
			asked.Add(1)
			return "error", &wire.Error{Code: wire.NotLeader, Message: "ask the other", Leader: 2, Address: *other[1-i].Load()}
		})
	}
	a, b := serve(0), serve(1)
	other[0].Store(&a)
	other[1].Store(&b)
	c := dial(t, client.Options{Patience: 2 * time.Second}, a)
	_, err := c.Produce(t.Context(), "t", 0, "", wire.Record{Value: []byte("x")})
	require.ErrorContains(t, err, "timed out after 2s")
	assert.Less(t, asked.Load(), int32(30))
}

// Connecting to a server that speaks another protocol fails quickly and names that protocol.
func TestProtocolMismatch(t *testing.T) {
	t.Parallel()
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	secure := httptest.NewUnstartedServer(http.NotFoundHandler())
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	broker := startFakeBroker(t, func(self string, _ wire.Envelope) (string, any) { return "metadata", metadata(self) })
	for name, c := range map[string]struct {
		address string
		tls     *tls.Config
		want    string
	}{
		"HTTP":                  {strings.TrimPrefix(web.URL, "http://"), nil, "this is an HTTP server"},
		"TLS":                   {strings.TrimPrefix(secure.URL, "https://"), nil, "require TLS?"},
		"no TLS":                {strings.TrimPrefix(web.URL, "http://"), &tls.Config{InsecureSkipVerify: true}, "does not use TLS"},
		"a broker without TLS":  {broker, &tls.Config{InsecureSkipVerify: true}, ""},
		"untrusted certificate": {strings.TrimPrefix(secure.URL, "https://"), &tls.Config{}, "cannot verify"},
		"HTTPS":                 {strings.TrimPrefix(secure.URL, "https://"), &tls.Config{InsecureSkipVerify: true}, "this is an HTTP server"},
	} {
		timeout := time.Minute
		// In these cases the server disconnects, and the client retries until its timeout. A short timeout keeps the test
		// fast.
		if c.want == "" || strings.HasSuffix(c.want, "?") {
			timeout = 100 * time.Millisecond
		}
		cl := dial(t, client.Options{Patience: timeout, TLS: c.tls}, c.address)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		_, err := cl.Metadata(ctx)
		cancel()
		require.Error(t, err, name)
		assert.NotErrorIs(t, err, context.DeadlineExceeded, name)
		assert.Contains(t, err.Error(), c.want, name)
	}
}

// The error for an unresolvable advertised address names the broker setting to fix.
func TestUnresolvableAdvertisedAddress(t *testing.T) {
	t.Parallel()
	const name = "broker-7.example.invalid:9400"
	seed := startFakeBroker(t, func(string, wire.Envelope) (string, any) { return "metadata", metadata(name) })
	c := dial(t, client.Options{Patience: 500 * time.Millisecond, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == name {
			return nil, &net.OpError{Op: "dial", Err: &net.DNSError{Err: "no such host", Name: "broker-7.example.invalid", IsNotFound: true}}
		}
		return (&net.Dialer{}).DialContext(ctx, network, address)
	}}, seed)
	_, err := c.Produce(t.Context(), "t", 0, "", wire.Record{Value: []byte("x")})
	require.ErrorContains(t, err, "LOGBOOK_ADVERTISE")
	var dns *net.DNSError
	assert.True(t, errors.As(err, &dns))
}

func TestAddressesAreChecked(t *testing.T) {
	for _, bad := range []string{"", "host", "host:", ":9400", "host:port", "host:0", "host:70000", "a:1,b:2"} {
		_, err := client.New(client.Options{Brokers: []string{bad}})
		assert.ErrorContains(t, err, "is not host:port", fmt.Sprintf("%q", bad))
	}
}

func TestDeadlineErrorIncludesLastFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := errors.New("refused")
		c, err := client.New(client.Options{Brokers: []string{"broker:9400"}, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			return nil, &net.OpError{Op: "dial", Err: refused}
		}})
		require.NoError(t, err)
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		_, err = c.Metadata(ctx)
		assert.ErrorIs(t, err, context.DeadlineExceeded)
		assert.ErrorIs(t, err, refused)
	})
}

// The client can fetch a record that is larger than the request size limit.
func TestALargeRecordIsRead(t *testing.T) {
	large := []record.Record{{Value: make([]byte, 40<<20)}}
	batch, err := record.V2.AppendFrames(nil, large, record.Encoding{Timestamp: time.Now()})
	require.NoError(t, err)
	address := startFakeBroker(t, func(self string, e wire.Envelope) (string, any) {
		if e.Type == "metadata" {
			return e.Type, metadata(self)
		}
		return e.Type, wire.FetchReply{Batches: batch, NextOffset: 1}
	})
	r, err := dial(t, client.Options{Timeout: time.Minute, Patience: time.Minute}, address).Fetch(t.Context(), "t", 0, 0, 0, 0)
	require.NoError(t, err)
	require.Len(t, r.Records, 1)
	assert.Len(t, r.Records[0].Value, len(large[0].Value))
}

// A leader that is cut off from the other brokers keeps responding, and its metadata keeps naming it as the leader.
func TestLeaderCutOffFromTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, err := servertest.StartInMemory(t.TempDir(), 3, func(c *server.Config) { c.Controller = "quorum" })
		require.NoError(t, err)
		defer w.Close()
		admin := dial(t, client.Options{Dial: w.Dial}, w.Addresses()...)
		_, err = admin.CreateTopic(t.Context(), wire.CreateTopic{Name: "t", Partitions: 1, Replication: 3})
		require.NoError(t, err)
		_, err = admin.Produce(t.Context(), "t", 0, "all", wire.Record{Value: []byte("a")})
		require.NoError(t, err)
		m, err := admin.Metadata(t.Context(), "t")
		require.NoError(t, err)
		leader := m.Topics[0].Partitions[0].Leader

		w.Cut(leader)
		time.Sleep(time.Minute)
		at, err := dial(t, client.Options{Dial: w.Dial}, w.Address(leader)).Produce(t.Context(), "t", 0, "all", wire.Record{Value: []byte("b")})
		require.NoError(t, err)
		assert.EqualValues(t, 1, at.Offset)
	})
}
