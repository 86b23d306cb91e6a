package kafka_test

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/kafka"
)

// During a shutdown, a consumer that keeps fetching gets no records, which it could not commit, and is disconnected soon.
func TestDrainStopsABusyConsumer(t *testing.T) { synctest.Test(t, testDrainStopsABusyConsumer) }

func testDrainStopsABusyConsumer(t *testing.T) {
	b := startInMemory(t, nil)
	b.roundTrip(&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}, 1)
	time.Sleep(time.Second) // wait for the topic to be auto-created
	partitions := []kmsg.ProduceRequestTopicPartition{{Records: encodeBatch(t, -1, -1, -1, "v")}}
	b.roundTrip(&kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 10_000, Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: partitions}}}, 7)
	nc, err := b.dial()
	require.NoError(t, err)
	defer nc.Close()
	fetch := func() (p kmsg.FetchResponseTopicPartition, connected bool) {
		q := &kmsg.FetchRequest{Version: 4, Topics: []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{CurrentLeaderEpoch: -1}}}}}
		nc.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1))
		var size uint32
		if binary.Read(nc, binary.BigEndian, &size) != nil {
			return p, false
		}
		body, r := make([]byte, size), &kmsg.FetchResponse{Version: 4}
		_, err := io.ReadFull(nc, body)
		require.NoError(t, err)
		require.NoError(t, r.ReadFrom(body[4:]))
		return r.Topics[0].Partitions[0], true
	}
	p, _ := fetch()
	require.NotEmpty(t, p.RecordBatches)

	began := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	go b.front.Drain(ctx)
	synctest.Wait()
	for p, connected := fetch(); connected; p, connected = fetch() {
		require.Empty(t, p.RecordBatches)
		require.Equal(t, kerr.NotLeaderForPartition.Code, p.ErrorCode)
		require.Less(t, time.Since(began), 2*time.Second)
		time.Sleep(50 * time.Millisecond)
	}
	assert.GreaterOrEqual(t, time.Since(began), time.Second, "requests in transit are answered")
}

// During a shutdown, only fetches that get no records are delayed. It still ends after a second.
func TestDrainDelaysFetches(t *testing.T) {
	const delay = 10 * time.Millisecond
	shareFetch := func(topics ...kmsg.ShareFetchRequestTopic) kmsg.Request {
		return &kmsg.ShareFetchRequest{
			Version: 2, GroupID: new("s"), MemberID: new("m"), Topics: topics,
			ShareAcquireMode: 1, MaxRecords: 1,
		}
	}
	backlog := []kmsg.ShareFetchRequestTopic{{Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}}

	for name, c := range map[string]struct {
		request kmsg.Request
		delay   time.Duration
	}{
		"Fetch":                   {&kmsg.FetchRequest{Version: 4}, delay},
		"empty ShareFetch":        {shareFetch(), delay},
		"ShareFetch with records": {shareFetch(backlog...), 0},
		"Metadata":                {&kmsg.MetadataRequest{Version: 1}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := startInMemory(t, nil)
				b.scriptedLog("delete")(strings.Repeat("a", 300))
				require.NoError(t, setGroup(t, b.client(), "s", "share.auto.offset.reset", "earliest"))
				backlog[0].TopicID = b.svc.Image().Topic("t").ID

				nc, err := b.dial()
				require.NoError(t, err)
				defer nc.Close()

				roundTrip := func() (connected bool) {
					nc.Write(kmsg.NewRequestFormatter().AppendRequest(nil, c.request, 1))
					var size uint32
					if binary.Read(nc, binary.BigEndian, &size) != nil {
						return false
					}
					_, err := io.CopyN(io.Discard, nc, int64(size))
					return err == nil
				}
				require.True(t, roundTrip())

				limit := time.Now().Add(time.Second)
				go b.front.Drain(t.Context())

				for time.Now().Before(limit) {
					time.Sleep(4 * time.Millisecond) // the last fetch arrives just before the limit
					sent := time.Now()
					require.True(t, roundTrip())
					require.Equal(t, min(c.delay, limit.Sub(sent)), time.Since(sent))
				}
				assert.False(t, roundTrip())
			})
		})
	}
}

// A client may connect long before its first request, unless it must authenticate or start TLS.
func TestIdleBeforeFirstRequest(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*kafka.Config)
		want time.Duration
	}{
		"open": {nil, 10 * time.Minute},
		"SASL": {func(c *kafka.Config) { c.Authenticate = true }, 10 * time.Second},
		"TLS":  {func(c *kafka.Config) { c.TLS = &tls.Config{} }, 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nc, err := startInMemory(t, c.edit).dial()
				require.NoError(t, err)
				defer nc.Close()

				began := time.Now()
				_, _ = io.Copy(io.Discard, nc)
				assert.Equal(t, c.want, time.Since(began))
			})
		})
	}
}
