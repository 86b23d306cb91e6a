package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const compactedTopic = "audit-compacted"

// compactedTable is a workload that updates and deletes keys of a compacted topic in transactions, and aborts every
// third transaction. Tombstones and transaction markers expire so quickly that a broker can miss them during an
// outage. In the end every replica must still serve exactly the committed values.
type compactedTable struct {
	cluster *cluster
	done    chan struct{} // closed when the writer has stopped

	values       map[string]string
	transactions int
	records      int // number of records in committed transactions
}

// startCompactedTable creates the compacted topic and runs transactions on it in the background until writeCtx is
// canceled.
func startCompactedTable(ctx, writeCtx context.Context, t *cluster, admin *kgo.Client) (*compactedTable, error) {
	settings := map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("500"), "delete.retention.ms": new("1000")}
	if _, err := kadm.NewClient(admin).CreateTopic(ctx, 1, -1, settings, compactedTopic); err != nil {
		return nil, fmt.Errorf("creating %s: %w", compactedTopic, err)
	}
	c := &compactedTable{cluster: t, done: make(chan struct{}), values: map[string]string{}}
	go func() {
		defer close(c.done)
		for ctx.Err() == nil {
			err := c.write(ctx, writeCtx)
			if err == nil {
				return
			}
			fmt.Fprintln(t.logs, compactedTopic, "restarts its producer:", err)
			wait(ctx, 200*time.Millisecond)
		}
	}()
	return c, nil
}

// write runs transactions until one fails or the workload is stopped. A failed transaction may or may not have
// committed, so the next call repeats it. The topic's final values are the same either way.
func (c *compactedTable) write(ctx, writeCtx context.Context) error {
	producer, err := kgo.NewClient(kgo.SeedBrokers(c.cluster.addresses(1)...), kgo.TransactionalID(compactedTopic), kgo.DefaultProduceTopic(compactedTopic),
		kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		return err
	}
	defer producer.Close()
	for {
		n := c.transactions
		commit := n%3 != 2
		records := []*kgo.Record{
			kgo.KeyStringRecord(fmt.Sprint("hot-", n%5), fmt.Sprint(n)),
			kgo.KeyStringRecord(fmt.Sprint("once-", n), fmt.Sprint(n)),
			{Key: fmt.Append(nil, "once-", n-30)},
		}
		if err := producer.BeginTransaction(); err != nil {
			return err
		}
		if err := producer.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return err
		}
		wait(ctx, 30*time.Millisecond) // keep the transaction open for a while, so that most faults happen during one
		if err := producer.EndTransaction(ctx, kgo.TransactionEndTry(commit)); err != nil {
			return err
		}
		c.transactions++
		if commit {
			c.records += len(records)
			for _, r := range records {
				applyRecord(c.values, string(r.Key), string(r.Value))
			}
		}
		if writeCtx.Err() != nil {
			return nil
		}
	}
}

func applyRecord(values map[string]string, key, value string) {
	values[key] = value
	if value == "" {
		delete(values, key)
	}
}

// verify waits for the last transaction to end, and then checks that every replica eventually serves the committed
// values.
func (c *compactedTable) verify(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	select {
	case <-c.done:
	case <-ctx.Done():
		return fmt.Errorf("%s: the last transaction did not end within %s", compactedTopic, recoveryTimeout)
	}
	reader, err := kgo.NewClient(kgo.SeedBrokers(c.cluster.addresses(1)...))
	if err != nil {
		return err
	}
	defer reader.Close()
	for {
		err := c.compareReplicas(ctx, reader)
		if err == nil {
			break
		}
		wait(ctx, time.Second)
		if ctx.Err() != nil {
			return fmt.Errorf("verifying compacted topic %s: %w", compactedTopic, err)
		}
	}
	if c.cluster.o.kcat {
		return c.compareLibrdkafka(ctx)
	}
	return nil
}

func (c *compactedTable) compareReplicas(ctx context.Context, reader *kgo.Client) error {
	topics, err := kadm.NewClient(reader).ListTopics(ctx, compactedTopic)
	if err = errors.Join(err, topics.Error()); err != nil {
		return err
	}
	t := topics[compactedTopic]
	replicas, left := t.Partitions[0].Replicas, 0
	for _, id := range replicas {
		records, err := readCommitted(ctx, reader.Broker(int(id)), t)
		if err != nil {
			return fmt.Errorf("reading from broker %d: %w", id, err)
		}
		values := map[string]string{}
		for _, r := range records {
			applyRecord(values, string(r.Key), string(r.Value))
		}
		if !maps.Equal(values, c.values) {
			return fmt.Errorf("broker %d serves the keys and values %v, but %v were committed", id, values, c.values)
		}
		left = max(left, len(records))
	}
	fmt.Printf("%s: %d transactions; brokers %v serve the %d committed keys; compaction left %d of %d records\n",
		compactedTopic, c.transactions, replicas, len(c.values), left, c.records)
	return nil
}

// readCommitted reads partition 0 from one broker, whether it leads or follows.
func readCommitted(ctx context.Context, broker *kgo.Broker, t kadm.TopicDetail) (records []*kgo.Record, err error) {
	for offset := int64(0); ; {
		partition := kmsg.NewFetchRequestTopicPartition()
		partition.FetchOffset, partition.PartitionMaxBytes = offset, 1<<20
		request := kmsg.NewPtrFetchRequest()
		request.IsolationLevel = 1
		request.Topics = []kmsg.FetchRequestTopic{{Topic: t.Topic, TopicID: t.ID, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
		response, err := request.RequestWith(ctx, broker)
		if err != nil {
			return nil, err
		}
		if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
			return nil, fmt.Errorf("the fetch returned no partition (error code %d)", response.ErrorCode)
		}
		options := kgo.ProcessFetchPartitionOpts{Offset: offset, IsolationLevel: kgo.ReadCommitted()}
		fetched, next := kgo.ProcessFetchPartition(options, &response.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		records = append(records, fetched.Records...)
		if fetched.Err != nil || next >= fetched.HighWatermark {
			return records, fetched.Err
		}
		if next == offset {
			return nil, fmt.Errorf("fetch made no progress at offset %d, although the high watermark is %d", offset, fetched.HighWatermark)
		}
		offset = next
	}
}

func (c *compactedTable) compareLibrdkafka(ctx context.Context) error {
	cmd := exec.CommandContext(ctx, "kcat", "-C", "-e", "-q", "-b", strings.Join(c.cluster.addresses(1), ","), "-t", compactedTopic,
		"-X", "isolation.level=read_committed", "-f", `%k=%s\n`)
	cmd.Stderr = c.cluster.logs
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("reading topic %s with kcat: %w", compactedTopic, err)
	}
	values := map[string]string{}
	for line := range strings.FieldsSeq(string(out)) {
		key, value, _ := strings.Cut(line, "=")
		applyRecord(values, key, value)
	}
	if !maps.Equal(values, c.values) {
		return fmt.Errorf("%s: librdkafka read the key-value pairs %v, want the committed pairs %v", compactedTopic, values, c.values)
	}
	fmt.Printf("%s: librdkafka reads the same\n", compactedTopic)
	return nil
}
