package kafkaclient_test

import (
	"encoding/binary"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/record"
	"logbook/engine/stream"
)

// scriptedBroker leads partition t/0, which ends at offset 10.
type scriptedBroker struct {
	policy    string // cleanup.policy, or "" if the client may not read it
	newest    int64  // offset of the record with the highest timestamp
	servesEnd bool   // a fetch at offset 9 returns a record; all others are empty
	throttle  int32  // the throttle time of responses that include the partition
	refusals  atomic.Int32
}

func (b *scriptedBroker) start(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go b.serve(c)
		}
	}()
	return l.Addr().String()
}

// serve answers requests until the client closes the connection. Only ApiVersions and ListOffsets have flexible headers.
func (b *scriptedBroker) serve(c net.Conn) {
	defer c.Close()
	be := binary.BigEndian
	for size := uint32(0); binary.Read(c, be, &size) == nil; {
		frame := make([]byte, size)
		if _, err := io.ReadFull(c, frame); err != nil {
			return
		}
		q := kmsg.RequestForKey(int16(be.Uint16(frame)))
		q.SetVersion(int16(be.Uint16(frame[2:])))
		body, out := frame[10+be.Uint16(frame[8:]):], append(make([]byte, 4), frame[4:8]...)
		if q.IsFlexible() {
			body = body[1:]
		}
		if q.IsFlexible() && q.Key() != int16(kmsg.ApiVersions) {
			out = append(out, 0)
		}
		if q.ReadFrom(body) != nil {
			return
		}
		r := q.ResponseKind()
		b.answer(q, r, int32(c.LocalAddr().(*net.TCPAddr).Port))
		out = r.AppendTo(out)
		be.PutUint32(out, uint32(len(out)-4))
		c.Write(out)
	}
}

func (b *scriptedBroker) answer(q kmsg.Request, r kmsg.Response, port int32) {
	switch r := r.(type) {
	case *kmsg.ApiVersionsResponse:
		for key, version := range map[kmsg.Key]int16{kmsg.ApiVersions: 3, kmsg.Metadata: 8, kmsg.Fetch: 11, kmsg.ListOffsets: 7, kmsg.DescribeConfigs: 3} {
			r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(key), MaxVersion: version})
		}
	case *kmsg.MetadataResponse:
		r.Brokers = []kmsg.MetadataResponseBroker{{Host: "127.0.0.1", Port: port}}
		r.Topics = []kmsg.MetadataResponseTopic{{Topic: new("t"), Partitions: make([]kmsg.MetadataResponseTopicPartition, 1)}}
	case *kmsg.DescribeConfigsResponse:
		r.Resources = []kmsg.DescribeConfigsResponseResource{{Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: "cleanup.policy", Value: &b.policy}}}}
		if b.policy == "" {
			r.Resources[0].ErrorCode = kerr.TopicAuthorizationFailed.Code
		}
	case *kmsg.ListOffsetsResponse:
		r.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: b.newest}}}}
	case *kmsg.FetchResponse:
		if b.refusals.Add(-1) >= 0 {
			r.ThrottleMillis = 1
			return
		}
		p := kmsg.FetchResponseTopicPartition{HighWatermark: 10, LastStableOffset: 10}
		if b.servesEnd && q.(*kmsg.FetchRequest).Topics[0].Partitions[0].FetchOffset == 9 {
			p.RecordBatches, _ = record.V2.AppendFrames(nil, make([]record.Record, 1), record.Encoding{Timestamp: time.UnixMilli(1)})
			record.V2.Assign(p.RecordBatches, 9, 0)
		}
		r.ThrottleMillis, r.Topics = b.throttle, []kmsg.FetchResponseTopic{{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{p}}}
	}
}

func TestEmptyFetchSkipsOffsetsOnlyOnEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		broker *scriptedBroker
		next   int64
	}{
		"compacted":                  {&scriptedBroker{policy: "compact", newest: 4}, 10},
		"compacted to nothing":       {&scriptedBroker{policy: "compact,delete", newest: -1}, 10},
		"settings are not readable":  {&scriptedBroker{newest: 4}, 10},
		"not compacted":              {&scriptedBroker{policy: "delete", newest: 4}, 5},
		"the end can be fetched":     {&scriptedBroker{policy: "compact", newest: 4, servesEnd: true}, 5},
		"the time index has records": {&scriptedBroker{policy: "compact", newest: 7}, 5},
		"throttled":                  {&scriptedBroker{policy: "compact", newest: 4, throttle: 1}, 5},
	} {
		f, err := dial(t, c.broker.start(t)).Transport().Fetch(t.Context(), stream.Fetch{Partition: stream.Partition{Topic: "t"}, Offset: 5})
		require.NoError(t, err, name)
		assert.Equal(t, c.next, f.NextOffset, name)
	}
}

func TestFetchWaitsOutAQuota(t *testing.T) {
	b := &scriptedBroker{servesEnd: true}
	b.refusals.Store(5)
	f, err := dial(t, b.start(t)).Transport().Fetch(t.Context(), stream.Fetch{Partition: stream.Partition{Topic: "t"}, Offset: 9})
	require.NoError(t, err)
	assert.Len(t, f.Records, 1)
}
