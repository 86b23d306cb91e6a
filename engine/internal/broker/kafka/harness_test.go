package kafka_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	saslplain "github.com/twmb/franz-go/pkg/sasl/plain"

	"logbook/engine/commitlog"
	"logbook/engine/group"
	"logbook/engine/internal/broker/kafka"
	"logbook/engine/internal/testkit/freeport"
	"logbook/engine/internal/testkit/pipenet"
	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/service"
	"logbook/engine/vfs"
)

func client(t *testing.T, c *kafkatest.Cluster, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	k, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(c.Addrs()...), kgo.AllowAutoTopicCreation(), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
		kgo.MetadataMinAge(20 * time.Millisecond), kgo.UnknownTopicRetries(-1), kgo.AlwaysRetryEOF(), kgo.Dialer(c.Dial), stopWithTest(t),
		kgo.RequestRetries(1000), // the default, with this backoff, runs out before a failover is over
	}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(k.Close)
	return k
}

// stopWithTest returns an option that cancels a client's requests when the test ends, before the client is closed.
// This avoids a race in franz-go between Close and a fetch started by a late metadata update.
func stopWithTest(t *testing.T) kgo.Opt { return kgo.WithContext(t.Context()) }

func readAll(t *testing.T, k *kgo.Client, n int) map[int32][]string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	out := map[int32][]string{}
	for got := 0; got < n; {
		f := k.PollFetches(ctx)
		require.NoError(t, ctx.Err(), "received %d of %d records", got, n)
		f.EachRecord(func(r *kgo.Record) {
			got++
			out[r.Partition] = append(out[r.Partition], string(r.Value))
		})
	}
	return out
}

// encodeBatch encodes values as an idempotent producer would.
func encodeBatch(t *testing.T, id int64, epoch int16, sequence int32, values ...string) []byte {
	var rs []record.Record
	for _, v := range values {
		rs = append(rs, record.Record{Value: []byte(v), Timestamp: time.UnixMilli(1e12)})
	}
	b, err := record.V2.AppendFrames(nil, rs, record.Encoding{Producer: &record.Producer{ID: id, Epoch: epoch, BaseSequence: sequence}})
	require.NoError(t, err)
	return b
}

func plain(user, password string) sasl.Mechanism {
	return saslplain.Auth{User: user, Pass: password}.AsMechanism()
}

// broker is a single test broker with a Kafka listener and, by default, an in-memory disk.
type broker struct {
	t       *testing.T
	disk    *vfs.Mem
	dir     string // if set, the broker uses this real directory instead of the in-memory disk
	edit    func(*kafka.Config)
	super   []string // users that bypass ACLs
	svc     *service.Service
	front   *kafka.Server
	ln      net.Listener
	pipes   *pipenet.Listener // if set, used instead of a TCP listener
	address string
	quit    chan struct{}
	clock   *service.Clock
}

func start(t *testing.T, edit func(*kafka.Config)) *broker {
	b := &broker{t: t, disk: vfs.NewMem(), edit: edit}
	b.open("127.0.0.1:0")
	t.Cleanup(b.close)
	return b
}

func (b *broker) open(address string) {
	var err error
	b.clock, b.quit = service.NewClock(), make(chan struct{})
	dir, disk := "data", vfs.FS(b.disk)
	if b.dir != "" {
		dir, disk = b.dir, vfs.OS
	}
	b.svc, err = service.Open(service.Config{
		ID: 1, Data: dir, SuperUsers: b.super, Log: commitlog.Options{FS: disk, SegmentBytes: 1 << 20}, GroupPartitions: 1, Wake: b.clock.Wake,
		Consumers: group.ConsumerOptions{Interval: 200 * time.Millisecond},
	})
	require.NoError(b.t, err)
	cfg := kafka.Config{Service: b.svc, AutoCreate: true, Partitions: 2}
	if b.edit != nil {
		b.edit(&cfg)
	}
	b.front = kafka.New(cfg)
	b.ln = b.listen(address)
	b.address = b.ln.Addr().String()
	b.svc.SetEndpoint(kafka.EndpointName, b.address)
	go b.clock.Run(b.svc, b.quit)
	b.svc.Start()
	go b.front.Serve(b.ln)
}

func (b *broker) listen(address string) (ln net.Listener) {
	if b.pipes != nil {
		return b.pipes
	}
	if address == "127.0.0.1:0" { // keep the port through restarts
		var ports freeport.Pool
		port, err := ports.Reserve()
		require.NoError(b.t, err)
		b.t.Cleanup(ports.Release)
		address = fmt.Sprint("127.0.0.1:", port)
	}
	require.EventuallyWithT(b.t, func(t *assert.CollectT) { // retry listening, because the port may still be in use after a restart
		var err error
		ln, err = net.Listen("tcp", address)
		require.NoError(t, err)
	}, 20*time.Second, 10*time.Millisecond)
	return ln
}

// skipToPresent advances synctest's clock, which starts in 2000, past the fixed timestamps of the test records.
func skipToPresent() { time.Sleep(time.Until(time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC))) }

// startInMemory starts a test broker that uses in-memory pipes instead of sockets, so that it can run under
// testing/synctest.
func startInMemory(t *testing.T, edit func(*kafka.Config)) *broker {
	skipToPresent()
	b := &broker{t: t, disk: vfs.NewMem(), edit: edit, pipes: pipenet.Listen()}
	b.open("")
	t.Cleanup(b.close)
	return b
}

func (b *broker) dial() (net.Conn, error) {
	if b.pipes != nil {
		return b.pipes.Dial()
	}
	return net.Dial("tcp", b.address)
}

func (b *broker) close() {
	b.ln.Close()
	_ = b.svc.Close()
	b.front.Close()
	close(b.quit)
}

// restart kills the broker and starts it again at the same address.
func (b *broker) restart() {
	b.close()
	b.disk = b.disk.Kill()
	if b.pipes != nil {
		b.pipes = pipenet.Listen()
	}
	b.open(b.address)
}

func (b *broker) client(opts ...kgo.Opt) *kgo.Client {
	b.t.Helper()
	if b.pipes != nil {
		opts = append(opts, kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return b.dial() }))
	}
	c, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(b.address), kgo.AllowAutoTopicCreation(), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }),
		kgo.MetadataMinAge(20 * time.Millisecond), kgo.AlwaysRetryEOF(), stopWithTest(b.t),
	}, opts...)...)
	require.NoError(b.t, err)
	b.t.Cleanup(c.Close)
	return c
}

// slowFetches delays each fetch, so that virtual time passes even if the client fetches in a loop.
type slowFetches struct{ net.Conn }

func (c slowFetches) Write(request []byte) (int, error) {
	key := kmsg.Key(binary.BigEndian.Uint16(request[4:]))
	if key == kmsg.Fetch || key == kmsg.ShareFetch {
		time.Sleep(5 * time.Millisecond)
	}
	return c.Conn.Write(request)
}

func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// read consumes n records and returns their values.
func read(t *testing.T, c *kgo.Client, n int) (out []string) {
	t.Helper()
	ctx := testContext(t)
	for len(out) < n {
		f := c.PollFetches(ctx)
		require.NoError(t, f.Err())
		f.EachRecord(func(r *kgo.Record) { out = append(out, string(r.Value)) })
	}
	return out
}

// roundTrip sends one request in the given version on a new connection and returns the response.
func (b *broker) roundTrip(q kmsg.Request, version int16) kmsg.Response {
	b.t.Helper()
	what := fmt.Sprintf("%s version %d", kmsg.NameForKey(q.Key()), version)
	nc, err := b.dial()
	require.NoError(b.t, err)
	defer nc.Close()
	q.SetVersion(version)
	_, _ = nc.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, q, 42))
	_ = nc.SetReadDeadline(time.Now().Add(time.Minute))
	size := make([]byte, 4)
	_, err = io.ReadFull(nc, size)
	require.NoError(b.t, err, what)
	body := make([]byte, binary.BigEndian.Uint32(size))
	_, err = io.ReadFull(nc, body)
	require.NoError(b.t, err, what)
	r := q.ResponseKind()
	r.SetVersion(version)
	body = body[4:]
	if r.IsFlexible() && kmsg.Key(q.Key()) != kmsg.ApiVersions {
		body = body[1:]
	}
	require.NoError(b.t, r.ReadFrom(body), what)
	return r
}
