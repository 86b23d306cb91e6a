package kafkadir_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/foreign"
	"logbook/engine/internal/migrate/kafkadir"
	_ "logbook/engine/record/compression"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

// Reading Kafka's files gives the same records as consuming from Kafka, for compressed, compacted, transactional and
// truncated topics. The test needs a running Kafka broker; run it with "make kafka".
func TestFilesMatchApacheKafka(t *testing.T) {
	address, dir := os.Getenv("LOGBOOK_TEST_KAFKA"), os.Getenv("LOGBOOK_TEST_KAFKA_DATA")
	if address == "" || dir == "" {
		t.Skip("make kafka runs this")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	client := func(opts ...kgo.Opt) *kgo.Client {
		c, err := kgo.NewClient(append(opts, kgo.SeedBrokers(address), kgo.DisableFetchSessions())...)
		require.NoError(t, err)
		t.Cleanup(c.Close)
		return c
	}
	admin := kadm.NewClient(client())
	create := func(name string, partitions int32, settings map[string]*string) {
		_, _ = admin.DeleteTopics(ctx, name)
		require.Eventually(t, func() bool {
			_, err := admin.CreateTopic(ctx, partitions, 1, settings, name)
			return err == nil
		}, 30*time.Second, 200*time.Millisecond, name)
	}
	write := func(c *kgo.Client, topic string, from, to int) {
		for i := from; i < to; i++ {
			r := &kgo.Record{
				Topic: topic, Key: fmt.Append(nil, "key ", i%7), Value: fmt.Appendf(nil, "%s %d %0200d", topic, i, i),
				Headers: []kgo.RecordHeader{{Key: "h", Value: []byte{0}}},
			}
			c.Produce(ctx, r, func(_ *kgo.Record, err error) { assert.NoError(t, err) })
		}
		require.NoError(t, c.Flush(ctx))
	}
	var names []string
	for name, codec := range map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "lz4": kgo.Lz4Compression(), "snappy": kgo.SnappyCompression(),
		"zstd": kgo.ZstdCompression(),
	} {
		create("files-"+name, 2, nil)
		write(client(kgo.ProducerBatchCompression(codec)), "files-"+name, 0, 100)
		names = append(names, "files-"+name)
	}

	create("files-compacted", 1, map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("500"), "min.cleanable.dirty.ratio": new("0.01")})
	for range 4 {
		write(client(), "files-compacted", 0, 50)
		time.Sleep(600 * time.Millisecond)
	}
	write(client(), "files-compacted", 0, 1)

	create("files-transactions", 1, nil)
	tx := client(kgo.TransactionalID("files"))
	for i, commit := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		require.NoError(t, tx.BeginTransaction())
		write(tx, "files-transactions", 10*i, 10*i+10)
		require.NoError(t, tx.EndTransaction(ctx, commit))
	}

	create("files-truncated", 1, map[string]*string{"retention.ms": new("86400000")})
	write(client(), "files-truncated", 0, 60)
	cut := kadm.Offsets{}
	cut.AddOffset("files-truncated", 0, 25, -1)
	_, err := admin.DeleteRecords(ctx, cut)
	require.NoError(t, err)
	names = append(names, "files-compacted", "files-transactions", "files-truncated")

	group := client(kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("files-none"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	for n := 0; n < 100; {
		n += group.PollFetches(ctx).NumRecords()
		require.NoError(t, ctx.Err())
	}
	require.NoError(t, group.CommitUncommittedOffsets(ctx))

	// Kafka's log cleaner runs concurrently, so retry until both reads agree.
	require.Eventually(t, func() bool {
		d, err := foreign.Open(foreign.Kafka, dir, foreign.Options{})
		if err != nil {
			t.Log(err)
			return false
		}
		defer d.Close()
		same := true
		for _, name := range names {
			fromFiles, fromKafka := readFiles(t, d, name), readKafka(t, client, admin, name)
			if !assert.ObjectsAreEqual(fromKafka, fromFiles) {
				t.Logf("%s: %d records by Kafka, %d in the files", name, len(fromKafka), len(fromFiles))
				same = false
			}
			if name == "files-compacted" && len(fromKafka) > 60 {
				same = false // keep waiting until Kafka has compacted the topic
			}
		}
		committed, err := d.Committed(ctx, "readers")
		require.NoError(t, err)
		sum := int64(0)
		for _, offset := range committed {
			sum += offset
		}
		return same && sum == 100
	}, 60*time.Second, time.Second)

	d, err := kafkadir.Read(dir)
	require.NoError(t, err)
	described, err := admin.ListTopics(ctx, names...)
	require.NoError(t, err)
	for _, x := range d.Topics {
		if known, ok := described[x.Name]; ok {
			assert.Equal(t, topic.ID(known.ID), x.ID, x.Name)
		}
		if x.Name == "files-truncated" {
			assert.Equal(t, topic.Settings{"retention.ms": "86400000"}, x.Settings)
		}
	}
	_, _, err = kafkadir.TakeOver(d, t.TempDir(), 1, nil)
	assert.ErrorContains(t, err, "locked", "Kafka holds the directory lock")
}

type recordSummary struct {
	Partition  int
	Offset     int64
	Key, Value string
	Time       int64
	Headers    int
}

func readFiles(t *testing.T, d *foreign.Directory, name string) (out []recordSummary) {
	ts, err := d.Topics(t.Context(), name)
	require.NoError(t, err)
	for p := range ts[0].Partitions {
		at, err := d.Offset(t.Context(), stream.Partition{Topic: name, ID: p}, stream.Earliest, time.Time{})
		require.NoError(t, err)
		for {
			f, err := d.Fetch(t.Context(), stream.Fetch{Partition: stream.Partition{Topic: name, ID: p}, Offset: at})
			require.NoError(t, err)
			for _, r := range f.Records {
				out = append(out, recordSummary{p, r.Offset, string(r.Key), string(r.Value), r.Timestamp.UnixMilli(), len(r.Headers)})
			}
			if f.NextOffset == at {
				break
			}
			at = f.NextOffset
		}
	}
	return out
}

func readKafka(t *testing.T, client func(...kgo.Opt) *kgo.Client, admin *kadm.Client, name string) (out []recordSummary) {
	ends, err := admin.ListCommittedOffsets(t.Context(), name)
	require.NoError(t, err)
	for p := range int32(len(ends[name])) {
		end := ends[name][p].Offset
		c := client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{name: {p: kgo.NewOffset().AtStart()}}),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
		for last := int64(-1); last < end-1; {
			fs := c.PollFetches(t.Context())
			if err := fs.Err(); err != nil && !errors.Is(err, context.DeadlineExceeded) {
				require.NoError(t, err)
			}
			fs.EachRecord(func(r *kgo.Record) {
				last = r.Offset
				if !r.Attrs.IsControl() {
					out = append(out, recordSummary{int(p), r.Offset, string(r.Key), string(r.Value), r.Timestamp.UnixMilli(), len(r.Headers)})
				}
			})
		}
		c.Close()
	}
	return out
}
