package server_test

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/internal/testkit/transcript"
	"logbook/engine/server"
	"logbook/engine/server/servertest"
	"logbook/engine/wire"
)

// startBroker starts a single broker and returns its address.
func startBroker(t *testing.T, mod func(*server.Config)) string {
	w := newNetwork(t, 1, mod)
	return w.Address(1)
}

func dial(t *testing.T, address string) net.Conn {
	c, err := net.Dial("tcp", address)
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// Each file in testdata/wire is a transcript with one frame per line: ">" is a request and "<" a response. Authors of
// other clients can use them as fixtures.
func TestGoldenConversations(t *testing.T) {
	transcript.Test(t, "../../testdata/wire/*.txt", func(t *testing.T, text string) string {
		address := startBroker(t, func(c *server.Config) {
			c.Advertise = "broker-1:9400"
			c.Now = func() time.Time { return time.UnixMilli(1_000_000_000_000) }
		})
		return replayTranscript(t, dial(t, address), text)
	})
}

func replayTranscript(t *testing.T, c net.Conn, text string) string {
	var out strings.Builder
	require.NoError(t, c.SetDeadline(time.Now().Add(20*time.Second)))
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "< ") {
			continue // skip the transcript's expected response; the actual one is read from the broker
		}
		out.WriteString(line)
		request, ok := strings.CutPrefix(strings.TrimSpace(line), "> ")
		if !ok {
			continue
		}
		_, err := c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(request))), request...))
		require.NoError(t, err)
		var length uint32
		require.NoError(t, binary.Read(c, binary.BigEndian, &length))
		reply := make([]byte, length)
		_, err = io.ReadFull(c, reply)
		require.NoError(t, err)
		fmt.Fprintf(&out, "< %s\n", reply)
	}
	return out.String()
}

// Malformed and invalid requests get an error response and do not affect other clients.
func TestHostileConnections(t *testing.T) {
	address := startBroker(t, nil)
	good, err := client.New(client.Options{Brokers: []string{address}})
	require.NoError(t, err)
	defer good.Close()
	_, err = good.CreateTopic(t.Context(), wire.CreateTopic{Name: "flights", Partitions: 1})
	require.NoError(t, err)
	frame := func(body string) []byte {
		return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
	}
	for name, c := range map[string]struct {
		send []byte
		want string // substring of the error response
	}{
		"a huge length":        {[]byte{0x7f, 0xff, 0xff, 0xff}, "the limit is"},
		"a negative length":    {[]byte{0xff, 0xff, 0xff, 0xff}, "the limit is"},
		"HTTP":                 {[]byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n"), "uses the native protocol"},
		"garbage":              {frame("\x00\x01\x02 nonsense"), "not a JSON object"},
		"deeply nested":        {frame(`{"v":1,"id":1,"type":"metadata","payload":{"topics":` + strings.Repeat("[", 100_000) + `}}`), "malformed request"},
		"an unknown request":   {frame(`{"v":1,"id":1,"type":"reboot","payload":{}}`), "unknown request type"},
		"a peer's request":     {frame(`{"v":1,"id":1,"type":"ping","payload":{}}`), "unknown request type"},
		"a replica message":    {frame(`{"v":1,"id":0,"type":"replica","payload":{"topic":"flights"}}`), "unknown request type"},
		"an unknown peer":      {frame(`{"v":1,"id":1,"type":"hello","payload":{"broker":2}}`), "not one of broker 1's peers"},
		"path traversal":       {frame(`{"v":1,"id":1,"type":"create_topic","payload":{"name":"../../etc","partitions":1}}`), "contains '/'"},
		"newline in a group":   {frame(`{"v":1,"id":1,"type":"find_coordinator","payload":{"group":"a\nb"}}`), "control character"},
		"a million partitions": {frame(`{"v":1,"id":1,"type":"create_topic","payload":{"name":"x","partitions":1000000}}`), "must be from 1 to"},
		"a negative offset":    {frame(`{"v":1,"id":1,"type":"fetch","payload":{"topic":"flights","offset":-9223372036854775808}}`), "below the log start"},
		"a fraction": {
			frame(`{"v":1,"id":1,"type":"fetch","payload":{"topic":"flights","offset":1.5}}`),
			"malformed request: offset is a JSON number 1.5, but must be an integer (int64)",
		},
		"a number for text": {frame(`{"v":1,"id":1,"type":"metadata","payload":{"topics":[5]}}`), "is a JSON number, but must be a string"},
		"an array payload":  {frame(`{"v":1,"id":1,"type":"metadata","payload":[]}`), "the payload is a JSON array, but must be an object"},
		"a token in digits": {frame(`{"v":1,"id":1,"type":"hello","payload":{"token":5}}`), "token is a JSON number, but must be a string"},
		"a number for bytes": {
			frame(`{"v":1,"id":1,"type":"produce","payload":{"topic":"flights","partition":0,"records":[{"value":5}]}}`), "must be a base64 string",
		},
		"a negative partition": {
			frame(`{"v":1,"id":1,"type":"produce","payload":{"topic":"flights","partition":-7,"records":[{"value":"eA=="}]}}`), "has no partition",
		},
		"no base64": {frame(`{"v":1,"id":1,"type":"produce","payload":{"topic":"flights","partition":0,"records":[{"value":"?"}]}}`), "malformed request"},
		"an internal topic": {
			frame(`{"v":1,"id":1,"type":"produce","payload":{"topic":"__groups","partition":0,"records":[{"value":"eA=="}]}}`), "cannot produce to internal topic",
		},
	} {
		t.Run(name, func(t *testing.T) {
			conn := dial(t, address)
			_, err := conn.Write(c.send)
			require.NoError(t, err)
			require.NoError(t, conn.SetDeadline(time.Now().Add(20*time.Second)))
			answer := make([]byte, 4096)
			n, err := conn.Read(answer)
			require.NoError(t, err)
			assert.Contains(t, string(answer[:n]), c.want)
		})
		_, err := good.Produce(t.Context(), "flights", 0, "", value("still served"))
		require.NoError(t, err, "after %s", name)
	}
}

// Idle connections, and connections that announce a large frame without sending it, use little memory.
func TestMemoryUnderManyConnections(t *testing.T) {
	address := startBroker(t, nil)
	good, err := client.New(client.Options{Brokers: []string{address}})
	require.NoError(t, err)
	defer good.Close()
	_, err = good.CreateTopic(t.Context(), wire.CreateTopic{Name: "flights", Partitions: 1})
	require.NoError(t, err)
	before := heapInUse()
	for range 1000 {
		dial(t, address)
	}
	for range 50 {
		c := dial(t, address)
		_, err := c.Write([]byte{0, 0x50, 0, 0, '{'}) // announces a 5 MiB frame
		require.NoError(t, err)
	}
	for range 20 {
		_, err = good.Produce(t.Context(), "flights", 0, "", value("served"))
		require.NoError(t, err)
	}
	grown := heapInUse() - before
	fmt.Printf("memory: 1,000 idle and 50 hostile connections hold %.1f MiB, both ends and the race detector's share\n", float64(grown)/(1<<20))
	assert.Less(t, grown, int64(64<<20), "the announced 250 MiB must not be allocated")
}

// heapInUse returns the size of the live heap and the stacks. It leaves out what is allocated during the call: the
// collector keeps that whether it is garbage or not, and the amount depends on how long the call takes.
func heapInUse() int64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	runtime.GC()
	runtime.ReadMemStats(&after)
	return int64(after.HeapInuse+after.StackInuse) - int64(after.TotalAlloc-before.TotalAlloc)
}

// At the connection limit, idle connections are evicted and those with a request in flight are kept.
func TestIdleConnectionsAreEvicted(t *testing.T) {
	n := newNetwork(t, 1, func(c *server.Config) { c.MaxConnections = 5 })
	address := n.Address(1)
	busy := dial(t, address)
	require.NoError(t, wire.Write(busy, 1, "hello", wire.Hello{}))
	_, err := wire.Read(busy, 1000)
	require.NoError(t, err)
	require.NoError(t, wire.Write(busy, 2, "create_topic", wire.CreateTopic{Name: "flights", Partitions: 1}))
	_, err = wire.Read(busy, 1000)
	require.NoError(t, err)
	require.NoError(t, wire.Write(busy, 3, "fetch", wire.Fetch{Topic: "flights", WaitMS: 60_000}))
	require.Eventually(t, func() bool { return n.Server(1).Counters().Requests["fetch"] == 1 }, 20*time.Second, time.Millisecond, "the fetch is in flight")
	for range 20 {
		dial(t, address)
	}
	c, err := client.New(client.Options{Brokers: []string{address}})
	require.NoError(t, err)
	defer c.Close()
	_, err = c.Produce(t.Context(), "flights", 0, "", value("for those who wait"))
	require.NoError(t, err)
	require.NoError(t, busy.SetDeadline(time.Now().Add(20*time.Second)))
	e, err := wire.Read(busy, 1000)
	require.NoError(t, err, "a connection with a fetch in flight was evicted")
	assert.Equal(t, "fetch", e.Type)
}

// Unread responses stay within the memory budget, and other clients are still served.
func TestMemoryOfUnreadResponses(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "encodes thousands of large replies")
	const memory = 8 << 20
	log := &servertest.Log{}
	address := startBroker(t, func(c *server.Config) {
		c.MaxMemory, c.MaxFrame, c.Logger = memory, 2<<20, slog.New(slog.NewTextHandler(log, nil))
	})
	good, err := client.New(client.Options{Brokers: []string{address}})
	require.NoError(t, err)
	defer good.Close()
	_, err = good.CreateTopic(t.Context(), wire.CreateTopic{Name: "flights", Partitions: 1})
	require.NoError(t, err)
	for range 8 {
		_, err := good.Produce(t.Context(), "flights", 0, "", value(strings.Repeat("x", 900<<10)))
		require.NoError(t, err)
	}
	before := heapInUse()
	for range 10 {
		c := dial(t, address)
		var all []byte
		for i := range 200 {
			all, err = wire.Append(all, uint64(i+1), "fetch", wire.Fetch{Topic: "flights", MaxBytes: 1 << 20, WaitMS: 100})
			require.NoError(t, err)
		}
		_, err = c.Write(all)
		require.NoError(t, err)
	}
	most := int64(0)
	for range 30 {
		_, err := good.Produce(t.Context(), "flights", 0, "", value("served"))
		require.NoError(t, err)
		most = max(most, heapInUse()-before)
	}
	r, err := good.Fetch(t.Context(), "flights", 0, 0, 1<<20, 0)
	require.NoError(t, err)
	assert.NotEmpty(t, r.Records)
	fmt.Printf("memory: 2,000 fetches of a MiB that nobody reads hold at most %.1f MiB\n", float64(most)/(1<<20))
	assert.Less(t, most, int64(8*memory))
	assert.Positive(t, log.Count("request memory exhausted"))
}

// A request whose decoded form would exceed the memory budget is rejected.
func TestDecodedSizeLimit(t *testing.T) {
	address := startBroker(t, func(c *server.Config) { c.MaxMemory = 32 << 20 })
	c := dial(t, address)
	body := `{"v":1,"id":1,"type":"produce","payload":{"topic":"t","partition":0,"records":[{}` + strings.Repeat(",{}", 5<<20) + `]}}`
	go func() { _, _ = c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)) }()
	require.NoError(t, c.SetDeadline(time.Now().Add(20*time.Second)))
	e, err := wire.Read(c, 10_000)
	require.NoError(t, err)
	assert.Contains(t, string(e.Payload), "too_large")
}

// Every pipelined request gets a response, and appends keep their order.
func TestPipelinedRequests(t *testing.T) {
	address := startBroker(t, nil)
	c := dial(t, address)
	require.NoError(t, c.SetDeadline(time.Now().Add(30*time.Second)))
	require.NoError(t, wire.Write(c, 1, "create_topic", wire.CreateTopic{Name: "t", Partitions: 1}))
	_, err := wire.Read(c, 10_000)
	require.NoError(t, err)
	const n = 500
	go func() {
		var all []byte
		for i := range n {
			all, _ = wire.Append(all, uint64(100+i), "produce", wire.Produce{Topic: "t", Records: []wire.Record{value(fmt.Sprint(i))}})
		}
		_, _ = c.Write(all)
	}()
	in := bufio.NewReader(c)
	for range n {
		e, err := wire.Read(in, 10_000)
		require.NoError(t, err)
		var r wire.ProduceReply
		require.Equal(t, "produce", e.Type, string(e.Payload))
		require.NoError(t, json.Unmarshal(e.Payload, &r))
		require.Equal(t, int64(e.ID)-100, r.Offset)
	}
}

// A connection can have more long polls than the pipelining limit and still send other requests.
func TestManyLongPolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newVirtualNetwork(t, 1, nil)
		c, err := w.Dial(t.Context(), "tcp", w.Address(1))
		require.NoError(t, err)
		defer c.Close()
		require.NoError(t, c.SetDeadline(time.Now().Add(30*time.Second)))
		require.NoError(t, wire.Write(c, 1, "create_topic", wire.CreateTopic{Name: "t", Partitions: 1}))
		in := bufio.NewReader(c)
		_, err = wire.Read(in, 10_000)
		require.NoError(t, err)
		const n = 1000
		var all []byte
		for i := range n {
			all, _ = wire.Append(all, uint64(100+i), "fetch", wire.Fetch{Topic: "t", WaitMS: 60_000})
		}
		all, _ = wire.Append(all, 2, "produce", wire.Produce{Topic: "t", Records: []wire.Record{value("a")}})
		_, err = c.Write(all)
		require.NoError(t, err)
		answered := map[uint64]bool{}
		for range n + 1 {
			e, err := wire.Read(in, 10_000)
			require.NoError(t, err)
			require.NotEqual(t, "error", e.Type, string(e.Payload))
			answered[e.ID] = true
		}
		assert.Len(t, answered, n+1)
	})
}
