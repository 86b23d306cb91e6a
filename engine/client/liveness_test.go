package client_test

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/wire"
)

// fakeCluster is a set of in-memory brokers, with a request handler for each address. To simulate a failure, a handler
// returns a special response type: "" to stop responding on the connection, "later" to ignore one request, or "break"
// to disconnect.
type fakeCluster struct {
	mu     sync.Mutex
	answer map[string]func(connection int, e wire.Envelope) (string, any)
	dials  map[string]int
}

func (w *fakeCluster) dial(_ context.Context, _, address string) (net.Conn, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	answer := w.answer[address]
	if answer == nil {
		return nil, errors.New("connection refused")
	}
	w.dials[address]++
	n := w.dials[address]
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		for {
			e, err := wire.Read(far, wire.DefaultMaxFrame)
			if err != nil {
				return
			}
			kind, reply := answer(n, e)
			switch kind {
			case "later":
				continue
			case "break":
				return
			}
			if kind == "" {
				_, _ = io.Copy(io.Discard, far) // keep reading, but never respond
				return
			}
			if wire.Write(far, e.ID, kind, reply) != nil {
				return
			}
		}
	}()
	return near, nil
}

func (w *fakeCluster) client(t *testing.T, timeout time.Duration, brokers ...string) *client.Client {
	return dial(t, client.Options{Dial: w.dial, Timeout: timeout, Patience: timeout}, brokers...)
}

// metadataWithLeader describes a cluster of two brokers, a:1 and b:1.
func metadataWithLeader(id wire.BrokerID, epoch int32) wire.MetadataReply {
	return wire.MetadataReply{
		Brokers: []wire.Broker{{ID: 1, Address: "a:1", Alive: true}, {ID: 2, Address: "b:1", Alive: true}},
		Topics:  []wire.Topic{{Name: "t", Partitions: []wire.Partition{{Leader: id, LeaderEpoch: epoch}}}},
	}
}

// The client abandons a hung leader as soon as another broker reports a new one, without waiting for the request
// timeout.
func TestHungLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		failover := began.Add(3 * time.Second)
		w := &fakeCluster{dials: map[string]int{}}
		w.answer = map[string]func(int, wire.Envelope) (string, any){
			"a:1": func(_ int, e wire.Envelope) (string, any) {
				switch e.Type {
				case "hello":
					return e.Type, wire.HelloReply{Broker: 1, Version: wire.Version}
				case "metadata":
					return e.Type, metadataWithLeader(1, 1)
				}
				return "", nil
			},
			"b:1": func(_ int, e wire.Envelope) (string, any) {
				switch {
				case e.Type == "hello":
					return e.Type, wire.HelloReply{Broker: 2, Version: wire.Version}
				case e.Type == "metadata" && time.Now().Before(failover):
					return e.Type, metadataWithLeader(1, 1)
				case e.Type == "metadata":
					return e.Type, metadataWithLeader(2, 2)
				}
				return e.Type, wire.ProduceReply{Offset: 7}
			},
		}
		c := w.client(t, 30*time.Second, "a:1")
		at, err := c.Produce(t.Context(), "t", 0, "", wire.Record{Value: []byte("x")})
		require.NoError(t, err)
		assert.EqualValues(t, 7, at.Offset)
		assert.Less(t, time.Since(began), 4*time.Second)
	})
}

// A half-open connection is replaced within the retry timeout.
func TestHalfOpenConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &fakeCluster{dials: map[string]int{}}
		w.answer = map[string]func(int, wire.Envelope) (string, any){"a:1": func(connection int, e wire.Envelope) (string, any) {
			switch {
			case e.Type == "hello":
				return e.Type, wire.HelloReply{Broker: 1, Version: wire.Version}
			case e.Type == "metadata":
				return e.Type, metadataWithLeader(1, 1)
			case connection == 1:
				return "", nil
			}
			return e.Type, wire.FetchReply{NextOffset: 9}
		}}
		c := w.client(t, 10*time.Second, "a:1")
		r, err := c.Fetch(t.Context(), "t", 0, 0, 1<<20, 5*time.Second)
		require.NoError(t, err)
		assert.EqualValues(t, 9, r.NextOffset)
		assert.Equal(t, 2, w.dials["a:1"])
	})
}

// The client keeps waiting for a slow broker that responds to probes.
func TestSlowBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			slow := uint64(0)
			for {
				e, err := wire.Read(far, wire.DefaultMaxFrame)
				if err != nil {
					return
				}
				switch e.Type {
				case "hello":
					_ = wire.Write(far, e.ID, e.Type, wire.HelloReply{Broker: 1, Version: wire.Version})
				case "metadata":
					_ = wire.Write(far, e.ID, e.Type, metadataWithLeader(1, 1))
				default:
					slow = e.ID
					time.AfterFunc(20*time.Second, func() { _ = wire.Write(far, slow, "produce", wire.ProduceReply{Offset: 3}) })
				}
			}
		}()
		dials := 0
		c := dial(t, client.Options{Timeout: 30 * time.Second, Dial: func(context.Context, string, string) (net.Conn, error) { dials++; return near, nil }}, "a:1")
		at, err := c.Produce(t.Context(), "t", 0, "", wire.Record{Value: []byte("x")})
		require.NoError(t, err)
		assert.EqualValues(t, 3, at.Offset)
		assert.Equal(t, 1, dials)
	})
}

// After a connection fails, the requests for all partitions of a topic share one metadata lookup.
func TestMetadataLookupsAreDeduplicated(t *testing.T) {
	const n = 300
	synctest.Test(t, func(t *testing.T) {
		m := metadataWithLeader(1, 1)
		m.Topics[0].Partitions = slices.Repeat(m.Topics[0].Partitions, n)
		var mu sync.Mutex
		asked, waiting := 0, 0
		w := &fakeCluster{dials: map[string]int{}}
		w.answer = map[string]func(int, wire.Envelope) (string, any){
			"a:1": func(connection int, e wire.Envelope) (string, any) {
				mu.Lock()
				defer mu.Unlock()
				switch e.Type {
				case "metadata":
					asked++
					return e.Type, m
				case "list_offsets":
					waiting++
					if connection == 1 && waiting == n {
						return "break", nil
					}
					if connection == 1 {
						return "later", nil
					}
					return e.Type, wire.ListOffsetsReply{Offset: 7}
				}
				return e.Type, wire.HelloReply{Broker: 1, Version: wire.Version}
			},
		}
		c := w.client(t, 10*time.Second, "a:1")
		var all sync.WaitGroup
		for p := range n {
			all.Go(func() {
				offset, err := c.Latest(t.Context(), "t", p)
				assert.NoError(t, err)
				assert.EqualValues(t, 7, offset)
			})
		}
		all.Wait()
		mu.Lock()
		defer mu.Unlock()
		assert.LessOrEqual(t, asked, 4, "requests for the topic's metadata")
	})
}

func TestLongPollIsRetriedAfterTheRetryTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &fakeCluster{dials: map[string]int{}}
		w.answer = map[string]func(int, wire.Envelope) (string, any){
			"a:1": func(connection int, e wire.Envelope) (string, any) {
				switch {
				case e.Type == "hello":
					return e.Type, wire.HelloReply{Version: wire.Version}
				case e.Type == "metadata":
					return e.Type, metadataWithLeader(1, 1)
				case connection == 1:
					time.Sleep(2 * time.Second)
					return "break", nil
				}
				return e.Type, wire.FetchReply{NextOffset: 7}
			},
		}

		got, err := w.client(t, time.Second, "a:1").Fetch(t.Context(), "t", 0, 0, 0, 5*time.Second)
		require.NoError(t, err)
		assert.EqualValues(t, 7, got.NextOffset)
	})
}
