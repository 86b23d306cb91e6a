package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	kafkago "github.com/segmentio/kafka-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
)

// readers are TestDelivery's consumer programs: ordinary poll loops with the scenario's settings.
type readers struct {
	scenario
	t       *testing.T
	cluster *kafkatest.Cluster
	offsets []int64 // where to start in each partition; nil is the start of the log
	cancels []context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex
	got     []delivered
	paused  bool
	resumed sync.Cond
}

func (r *readers) start(offsets []int64) {
	r.resumed.L = &r.mu
	r.offsets = offsets
	if r.Group != "none" {
		r.prepareGroup()
	}

	r.join()
	if r.Event == "leave" {
		r.join()
	}
}

func (r *readers) prepareGroup() {
	c, ctx := client(r.t, r.cluster), testContext(r.t)
	require.NoError(r.t, setGroup(r.t, c, "g", "share.auto.offset.reset", "earliest",
		"share.heartbeat.interval.ms", "200", "consumer.heartbeat.interval.ms", "200"))
	if r.Committed {
		require.NoError(r.t, setGroup(r.t, c, "g", "share.isolation.level", "read_committed"))
	}

	for i, offset := range r.offsets {
		if r.Group != "share" {
			commit := kadm.Offsets{"t": {int32(i): {At: offset, LeaderEpoch: -1}}}
			require.NoError(r.t, kadm.NewClient(c).CommitAllOffsets(ctx, "g", commit))
			continue
		}

		q := kmsg.AlterShareGroupOffsetsRequest{GroupID: "g"}
		at := []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: int32(i), StartOffset: offset}}
		q.Topics = []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: "t", Partitions: at}}
		response, err := q.RequestWith(ctx, c)
		require.NoError(r.t, err)
		require.Zero(r.t, response.ErrorCode)
		require.Zero(r.t, response.Topics[0].Partitions[0].ErrorCode)
	}
}

func (r *readers) join() {
	ctx, cancel := context.WithCancel(r.t.Context())
	r.cancels = append(r.cancels, cancel)

	switch {
	case r.Client == "franz-go":
		c := client(r.t, r.cluster, r.franzGoOptions()...)
		r.running.Go(func() { r.runFranzGo(ctx, c) })
	case r.Group == "classic":
		r.running.Go(func() { r.runKafkaGo(ctx, "g", 0) })
	default:
		for partition := range r.Partitions {
			r.running.Go(func() { r.runKafkaGo(ctx, "", partition) })
		}
	}
}

func (r *readers) leave() { r.cancels[0]() }

func (r *readers) stop() {
	r.resume()
	for _, cancel := range r.cancels {
		cancel()
	}
	r.running.Wait()
}

// pause holds up every record but the very first, so that the event finds a backlog.
func (r *readers) pause() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.paused = true
}

func (r *readers) resume() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.paused = false
	r.resumed.Broadcast()
}

// process takes a moment, so that a rebalance finds a reader in the middle of its backlog.
func (r *readers) process(d delivered) {
	r.mu.Lock()
	for r.paused && len(r.got) > 0 {
		r.resumed.Wait()
	}
	r.got = append(r.got, d)
	r.mu.Unlock()

	time.Sleep(5 * time.Millisecond)
}

func (r *readers) received() []delivered {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.got
}

// await waits until the records so far satisfy done, or until the readers must have stalled. The
// slowest settings read about 150 batches, each after a wait of 500 ms.
func (r *readers) await(done func([]delivered) bool) {
	for range 3 * time.Minute / (50 * time.Millisecond) {
		if done(r.received()) {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func (r *readers) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := r.cluster.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return slowFetches{conn}, nil
}

func (r *readers) franzGoOptions() []kgo.Opt {
	opts := []kgo.Opt{
		kgo.Dialer(r.dial), kgo.FetchMaxWait(time.Duration(r.WaitMillis) * time.Millisecond),
		kgo.FetchMinBytes(r.MinBytes), kgo.FetchMaxBytes(r.MaxBytes),
		kgo.FetchMaxPartitionBytes(r.PartitionBytes),
	}
	if r.Committed {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if r.Follower {
		rack := fmt.Sprint(r.cluster.Leader("t", 0)%3 + 1)
		opts = append(opts, kgo.Rack(rack), kgo.RecheckPreferredReplicaInterval(time.Second))
	}

	// A member commits when it gives up partitions. A periodic commit would wait on a mutex during
	// a rebalance, which stops the virtual clock.
	switch r.Group {
	case "kip-848":
		opts = append(opts, kgo.ServerSideBalancer())
		fallthrough
	case "classic":
		opts = append(opts, kgo.ConsumerGroup("g"),
			kgo.HeartbeatInterval(200*time.Millisecond), kgo.AutoCommitInterval(time.Hour))
	case "share":
		opts = append(opts, kgo.ShareGroup("g"), kgo.ShareMaxRecords(20))
	}

	if r.Group != "none" || r.offsets == nil {
		return append(opts, kgo.ConsumeTopics("t"))
	}
	at := map[int32]kgo.Offset{}
	for i, offset := range r.offsets {
		at[int32(i)] = kgo.NewOffset().At(offset)
	}
	return append(opts, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": at}))
}

func (r *readers) runFranzGo(ctx context.Context, c *kgo.Client) {
	defer c.Close()
	for ctx.Err() == nil {
		f := c.PollRecords(ctx, 10)
		f.EachError(func(_ string, _ int32, err error) { r.checkError(ctx, err) })
		f.EachRecord(func(record *kgo.Record) { r.process(fromFranzGo(record)) })
	}
}

func fromFranzGo(r *kgo.Record) delivered {
	return delivered{position{r.Partition, r.Offset}, string(r.Key), string(r.Value)}
}

func (r *readers) runKafkaGo(ctx context.Context, group string, partition int) {
	config := kafkago.ReaderConfig{
		Brokers: r.cluster.Addrs(), Dialer: &kafkago.Dialer{DialFunc: r.dial},
		Topic: "t", GroupID: group, Partition: partition,
		MinBytes: int(r.MinBytes), MaxBytes: int(r.MaxBytes),
		MaxWait:           time.Duration(r.WaitMillis) * time.Millisecond,
		HeartbeatInterval: 200 * time.Millisecond, JoinGroupBackoff: 200 * time.Millisecond,
		SessionTimeout: 6 * time.Second, ReadLagInterval: -1,
		ErrorLogger: kafkago.LoggerFunc(r.checkKafkaGoLog),
	}
	if r.Committed {
		config.IsolationLevel = kafkago.ReadCommitted
	}

	c := kafkago.NewReader(config)
	defer c.Close()
	if group == "" && r.offsets != nil {
		assert.NoError(r.t, c.SetOffset(r.offsets[partition]))
	}

	for ctx.Err() == nil {
		m, err := c.FetchMessage(ctx)
		if err != nil {
			r.checkError(ctx, err)
			continue
		}

		// kafka-go also delivers the markers of aborts and commits.
		key := string(m.Key)
		if key != "\x00\x00\x00\x00" && key != "\x00\x00\x00\x01" {
			r.process(delivered{position{int32(m.Partition), m.Offset}, key, string(m.Value)})
		}
		if group != "" {
			r.checkError(ctx, c.CommitMessages(ctx, m))
		}
	}
}

// checkError fails the test if a client reports a truncation or lost data, which no event causes.
// It only logs other errors, because a program polls again after an outage or a rebalance.
func (r *readers) checkError(ctx context.Context, err error) {
	_, truncated := errors.AsType[*kgo.ErrDataLoss](err)
	outOfRange := errors.Is(err, kerr.OffsetOutOfRange) || errors.Is(err, kafkago.OffsetOutOfRange)

	switch {
	case truncated || outOfRange:
		r.t.Errorf("the client reports lost data: %v", err)
	case err != nil && ctx.Err() == nil:
		r.t.Log(err)
	}
}

// checkKafkaGoLog does the same for kafka-go, which only logs that its position is outside the log.
func (r *readers) checkKafkaGoLog(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	truncated := strings.Contains(line, "passed the last offset")
	skipped := strings.Contains(line, "skipping from offset")
	outOfRange := strings.Contains(line, kafkago.OffsetOutOfRange.Title())

	if truncated || ((skipped || outOfRange) && !r.DeleteRecords) {
		r.t.Errorf("the client reports lost data: %s", line)
	}
}
