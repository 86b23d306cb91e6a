package client_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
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
	"logbook/engine/topic"
	"logbook/engine/wire"
)

// lossyBroker is a broker with the topic "t", and a client whose produce responses can be lost.
type lossyBroker struct {
	*servertest.Network
	c    *client.Client
	lost atomic.Pointer[func()] // if set, the next produce response is lost, and the function is called instead
}

func startBroker(t testing.TB, format record.Format) *lossyBroker {
	w, err := servertest.Start(t.TempDir(), 1, func(c *server.Config) { c.Log.Format, c.Log.SegmentBytes = format, 64<<20 })
	require.NoError(t, err)
	t.Cleanup(func() { w.Close() })
	b := &lossyBroker{Network: w}
	b.c, err = client.New(client.Options{Brokers: w.Addresses(), Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return &lossyConn{conn, b}, err
	}})
	require.NoError(t, err)
	t.Cleanup(func() { b.c.Close() })
	_, err = b.c.CreateTopic(t.Context(), wire.CreateTopic{Name: "t", Partitions: 1})
	require.NoError(t, err)
	return b
}

type lossyConn struct {
	net.Conn
	broker *lossyBroker
}

func (c *lossyConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if !bytes.Contains(p[:n], []byte(`"type":"produce"`)) {
		return n, err
	}
	lost := c.broker.lost.Swap(nil)
	if lost == nil {
		return n, err
	}
	c.Close()
	(*lost)()
	return 0, io.EOF
}

func (b *lossyBroker) loseResponse(then func()) { b.lost.Store(&then) }

func (b *lossyBroker) write(t *testing.T, acks, value string) client.Produced {
	at, err := b.c.Produce(t.Context(), "t", 0, acks, wire.Record{Value: []byte(value)})
	assert.NoError(t, err)
	return at
}

func (b *lossyBroker) read(t *testing.T) (values []string, last time.Time) {
	h, err := b.c.Stream().Topic(t.Context(), "t")
	require.NoError(t, err)
	for r, err := range h.Records(t.Context(), 0, 0) {
		require.NoError(t, err)
		values, last = append(values, string(r.Value)), r.Timestamp
	}
	return values, last
}

func TestRetryIsStoredOnce(t *testing.T) {
	for _, acks := range []string{"leader", "all", "quorum"} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprint(acks, ", restart ", restart), func(t *testing.T) {
				b := startBroker(t, nil)
				for i, value := range []string{"a", "b"} {
					b.loseResponse(func() {
						if restart {
							assert.NoError(t, b.Stop(1))
							assert.NoError(t, b.Restart(1))
						}
					})
					at := b.write(t, acks, value)
					values, stored := b.read(t)
					assert.Nil(t, b.lost.Load())
					assert.Equal(t, []string{"a", "b"}[:i+1], values)
					assert.EqualValues(t, i, at.Offset)
					assert.Equal(t, stored.UnixMilli(), at.Timestamp.UnixMilli(), "the retry reports the original's timestamp")
				}
			})
		}
	}
}

func TestConcurrentRetriesAreStoredOnce(t *testing.T) {
	b := startBroker(t, nil)
	var want []string
	var writers sync.WaitGroup
	for writer := range 8 {
		for i := range 10 {
			want = append(want, fmt.Sprint(writer, i))
		}
		writers.Go(func() {
			for i := range 10 {
				if i == writer {
					b.loseResponse(func() {})
				}
				b.write(t, "", fmt.Sprint(writer, i))
			}
		})
	}
	writers.Wait()
	values, _ := b.read(t)
	slices.Sort(values)
	assert.Equal(t, want, values)
}

// The batch after a failed one is not mistaken for its retry.
func TestWriteAfterUnknownOutcome(t *testing.T) {
	b := startBroker(t, nil)
	ctx, cancel := context.WithCancel(t.Context())
	b.loseResponse(cancel)
	_, err := b.c.Produce(ctx, "t", 0, "", wire.Record{Value: []byte("a")})
	require.ErrorIs(t, err, context.Canceled)
	b.write(t, "", "b")
	values, _ := b.read(t)
	assert.Equal(t, []string{"a", "b"}, values)
}

func TestWriteToRecreatedTopic(t *testing.T) {
	b := startBroker(t, nil)
	b.write(t, "", "old")
	require.NoError(t, b.c.DeleteTopic(t.Context(), "t"))
	_, err := b.c.CreateTopic(t.Context(), wire.CreateTopic{Name: "t", Partitions: 1})
	require.NoError(t, err)
	b.loseResponse(func() {})
	b.write(t, "", "new")
	values, _ := b.read(t)
	assert.Equal(t, []string{"new"}, values)
}

// Record format v1 cannot store a producer ID, so delivery is at least once.
func TestOldRecordFormat(t *testing.T) {
	b := startBroker(t, record.V1)
	b.write(t, "", "a")
	b.loseResponse(func() {})
	b.write(t, "", "b")
	values, _ := b.read(t)
	assert.Equal(t, []string{"a", "b", "b"}, values)
}

func TestShortLivedClientsShareAProducerID(t *testing.T) {
	b := startBroker(t, nil)
	const n = 50
	for i := range n {
		c := dial(t, client.Options{}, b.Address(1))
		at, err := c.Produce(t.Context(), "t", 0, "", wire.Record{Value: []byte("same")})
		require.NoError(t, err)
		require.EqualValues(t, i, at.Offset)
		require.NoError(t, c.Close())
	}
	producers, err := b.Server(1).Service().Producers(topic.Partition{Topic: "t"})
	require.NoError(t, err)
	assert.Len(t, producers, 1)
}

// A write succeeds if the leader rejects its sequence number or cannot check it.
func TestRejectedSequence(t *testing.T) {
	for name, c := range map[string]struct {
		rejection  wire.Error
		idempotent bool
	}{
		"out of order": {wire.Error{Code: wire.BadRequest}, true},
		"corrupt":      {wire.Error{Code: wire.Damaged}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var sent []record.Frame
				w := &fakeCluster{dials: map[string]int{}, answer: map[string]func(int, wire.Envelope) (string, any){
					"a:1": func(_ int, e wire.Envelope) (string, any) {
						if e.Type != "produce" {
							return e.Type, metadata("a:1")
						}
						f, err := record.V2.Parse(e.Batches)
						assert.NoError(t, err)
						sent = append(sent, f)
						if f.BaseSequence > 0 {
							return "error", &c.rejection
						}
						return e.Type, wire.ProduceReply{}
					},
				}}
				producer := w.client(t, time.Minute, "a:1")
				for range 2 {
					_, err := producer.Produce(t.Context(), "t", 0, "", wire.Record{Value: []byte("x")})
					require.NoError(t, err)
				}
				require.Len(t, sent, 3)
				assert.Equal(t, c.idempotent, sent[2].ProducerID >= 0)
				assert.NotEqual(t, sent[0].ProducerEpoch, sent[2].ProducerEpoch)
			})
		})
	}
}

// BenchmarkIdempotence reports the throughput of idempotent writes as a fraction of that of plain writes. The two take
// turns, so that they share the machine's noise.
func BenchmarkIdempotence(b *testing.B) {
	for _, c := range []struct{ writers, records int }{{1, 1}, {8, 1}, {8, 1000}} {
		b.Run(fmt.Sprintf("%d writers, %d records", c.writers, c.records), func(b *testing.B) {
			broker := startBroker(b, nil)
			producer, err := client.New(client.Options{Brokers: broker.Addresses()})
			require.NoError(b, err)
			defer producer.Close()
			records := slices.Repeat([]record.Record{{Value: make([]byte, 100)}}, c.records)
			elapsed := map[bool]time.Duration{}
			for round := 0; b.Loop(); round++ {
				for _, idempotent := range []bool{round%2 == 0, round%2 != 0} {
					began := time.Now()
					var writers sync.WaitGroup
					for range c.writers {
						writers.Go(func() {
							for range 4 {
								_, err := producer.ProduceBatch(b.Context(), "t", idempotent, records)
								assert.NoError(b, err)
							}
						})
					}
					writers.Wait()
					elapsed[idempotent] += time.Since(began)
				}
			}
			b.ReportMetric(elapsed[false].Seconds()/elapsed[true].Seconds(), "idempotent/plain")
		})
	}
}
