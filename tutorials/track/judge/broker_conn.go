package judge

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/record"
)

// announce prints what the broker is about to receive. A panic on one of its goroutines ends the
// process, and package track then reports the last such line.
func announce(request string) {
	if testing.Verbose() {
		fmt.Println("judge sends:", request)
	}
}

// A brokerConn sends requests as kcat does. Unlike franz-go, it neither retries nor overlooks a
// wrong field.
type brokerConn struct {
	net.Conn
	id      int32 // the latest correlation ID
	trickle bool  // whether to send a byte at a time
	probes  *probeList
}

// withConn turns a check of one connection into a check of a broker.
func withConn(run func(*brokerConn) error) func(*brokerHarness) error {
	return func(s *brokerHarness) error {
		c, err := net.Dial("tcp", s.ln.Addr().String())
		if err != nil {
			return err
		}
		defer c.Close()
		return run(&brokerConn{Conn: c, id: 0x01020304, probes: s.probes}) // every byte of the ID counts
	}
}

// send writes requests together, without waiting for a response.
func (c *brokerConn) send(requests ...kmsg.Request) error {
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID("rdkafka"))
	var data []byte
	for _, q := range requests {
		c.id++
		data = append(data, formatter.AppendRequest(nil, q, c.id)...)
	}

	if !c.trickle {
		_, err := c.Write(data)
		return err
	}
	for piece := range slices.Chunk(data, 1) {
		if _, err := c.Write(piece); err != nil {
			return err
		}
		time.Sleep(5 * time.Millisecond) // so that the broker reads each piece alone
	}
	return nil
}

// receive reads the response with a correlation ID into r.
func (c *brokerConn) receive(want int32, r kmsg.Response) error {
	id, body, err := readResponse(c)
	if err != nil {
		return fmt.Errorf("no response: %w", err)
	}
	if id != want {
		return fmt.Errorf("the response has correlation ID %d, want %d", id, want)
	}

	unsupported := bytes.HasPrefix(body, []byte{0, 35}) // UNSUPPORTED_VERSION
	if r.Key() == kmsg.ApiVersions.Int16() && unsupported {
		r.SetVersion(0)
	}
	if err := r.ReadFrom(body); err != nil {
		return fmt.Errorf("the response is not in version %d: %w", r.GetVersion(), err)
	}
	return nil
}

// ask sends q and passes the response to verify. Errors begin with what, which describes q.
func ask[R kmsg.Response](c *brokerConn, what string, q kmsg.Request, verify func(R) error) error {
	announce(what)
	r := q.ResponseKind()

	err := c.send(q)
	if err == nil {
		err = c.receive(c.id, r)
	}
	if err == nil {
		err = verify(r.(R))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

var errWrongPartition = errors.New(`the response must list the topic "events" with partition 0`)

// checkPartition verifies the fields that every response has for a partition.
func checkPartition(topic string, partition int32, code int16) error {
	if topic != "events" || partition != 0 {
		return errWrongPartition
	}
	return kerr.ErrorForCode(code)
}

func newProduceRequest(data []byte) kmsg.Request {
	q := &kmsg.ProduceRequest{Version: 3, Acks: -1, TimeoutMillis: 30_000}
	q.Topics = []kmsg.ProduceRequestTopic{{
		Topic:      "events",
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: data}},
	}}
	return q
}

// produce writes a batch and returns its base offset.
func (c *brokerConn) produce(batch recordList) (base int64, err error) {
	data, err := record.V2.AppendFrames(nil, batch, record.Encoding{Timestamp: time.Now()})
	if err != nil {
		return 0, err
	}
	q := newProduceRequest(data)

	what := fmt.Sprintf("Produce of %d records in %d bytes", len(batch), len(data))
	err = ask(c, what, q, func(r *kmsg.ProduceResponse) error {
		if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
			return errWrongPartition
		}
		p := r.Topics[0].Partitions[0]
		base = p.BaseOffset
		return checkPartition(r.Topics[0].Topic, p.Partition, p.ErrorCode)
	})

	if isClosed(err) && len(data) > 1<<10 {
		return 0, fmt.Errorf("%w; a limit on a request's length must allow 1,000,000 bytes", err)
	}
	return base, err
}

// isClosed reports whether a request failed because the broker closed the connection.
func isClosed(err error) bool {
	_, isNetwork := errors.AsType[*net.OpError](err)
	return errors.Is(err, io.EOF) || (isNetwork && !isTimeout(err))
}

func isTimeout(err error) bool { return errors.Is(err, os.ErrDeadlineExceeded) }

func newListOffsetsRequest(timestamp int64) kmsg.Request {
	q := &kmsg.ListOffsetsRequest{Version: 1, ReplicaID: -1}
	q.Topics = []kmsg.ListOffsetsRequestTopic{{
		Topic:      "events",
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: timestamp}},
	}}
	return q
}

// expectOffset verifies the offset that ListOffsets returns for a timestamp.
func (c *brokerConn) expectOffset(timestamp, want int64) error {
	q := newListOffsetsRequest(timestamp)
	c.probes.add(q)

	what := fmt.Sprint("ListOffsets for timestamp ", timestamp)
	return ask(c, what, q, func(r *kmsg.ListOffsetsResponse) error {
		if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
			return errWrongPartition
		}
		p := r.Topics[0].Partitions[0]
		if p.ErrorCode == 0 && p.Offset != want {
			return fmt.Errorf("the offset is %d, want %d: -2 asks for the start, -1 for the end",
				p.Offset, want)
		}
		return checkPartition(r.Topics[0].Topic, p.Partition, p.ErrorCode)
	})
}

func newFetchRequest(from int64) kmsg.Request {
	q := &kmsg.FetchRequest{
		Version: 4, ReplicaID: -1, MaxWaitMillis: 50, MinBytes: 1, MaxBytes: 50 << 20,
		IsolationLevel: 1, // read_committed, kcat's default
	}
	q.Topics = []kmsg.FetchRequestTopic{{
		Topic: "events",
		Partitions: []kmsg.FetchRequestTopicPartition{
			{FetchOffset: from, PartitionMaxBytes: 1 << 20},
		},
	}}
	return q
}

// expectFetch verifies a fetch from an offset of a broker that holds log.
func (c *brokerConn) expectFetch(log recordList, from int64) error {
	q := newFetchRequest(from)
	what := fmt.Sprintf("Fetch from offset %d of %d records", from, len(log))
	return ask(c, what, q, func(r *kmsg.FetchResponse) error {
		if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
			return errWrongPartition
		}
		return checkFetched(r.Topics[0], log, from)
	})
}

func checkFetched(t kmsg.FetchResponseTopic, log recordList, from int64) error {
	p := t.Partitions[0]
	end := int64(len(log))
	if p.RecordBatches == nil {
		return fmt.Errorf("error code %d and nil RecordBatches, which kcat cannot parse: "+
			"without records, send []byte{}", p.ErrorCode)
	}
	if from > end {
		if p.ErrorCode != kerr.OffsetOutOfRange.Code {
			return fmt.Errorf("error %d, want 1 (OFFSET_OUT_OF_RANGE), "+
				"which makes a consumer reset its position", p.ErrorCode)
		}
		return nil
	}

	if err := checkPartition(t.Topic, p.Partition, p.ErrorCode); err != nil {
		return err
	}
	const why = "it tells a consumer where the log ends"
	if p.HighWatermark != end {
		return fmt.Errorf("HighWatermark is %d, want %d: %s", p.HighWatermark, end, why)
	}
	if p.LastStableOffset != end && p.LastStableOffset != -1 { // kmsg's default, which kcat ignores
		return fmt.Errorf("LastStableOffset is %d, want %d: %s", p.LastStableOffset, end, why)
	}

	options := kgo.ProcessFetchPartitionOpts{Offset: from}
	fetched, _ := kgo.ProcessFetchPartition(options, &p, kgo.DefaultDecompressor(), nil)
	if fetched.Err != nil {
		return fetched.Err
	}
	if len(fetched.Records) == 0 && from < end {
		return errors.New("the response has no record from that offset on")
	}
	for i, r := range fetched.Records {
		got := record.Record{Offset: r.Offset, Key: r.Key, Value: r.Value}
		if err := checkRecord(got, log, from+int64(i)); err != nil {
			return err
		}
	}
	return nil
}
