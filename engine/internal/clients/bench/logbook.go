package bench

import (
	"context"
	"errors"
	"sync"
	"time"

	"logbook/engine/client"
	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// logbookBroker is the benchmark client for Logbook's own JSON protocol. It writes through the Go client's producer.
type logbookBroker struct {
	c        *client.Client
	s        *stream.Client
	acks     string
	batch    int
	topic    string
	producer *stream.Producer
}

// NewLogbook returns a Broker that writes batches of the given number of records through c. Closing
// it closes c.
func NewLogbook(c *client.Client, acks string, batch int) Broker {
	return &logbookBroker{c: c, s: c.Stream(), acks: acks, batch: batch}
}

func (b *logbookBroker) prepare(ctx context.Context, topic string, partitions int) (n int, created bool, err error) {
	b.topic = topic
	t, err := b.s.Topic(ctx, topic)
	if code, ok := errors.AsType[*failure.Error](err); ok && code.Code == failure.UnknownTopic {
		created = true
		t, err = b.s.CreateTopic(ctx, topic, partitions, nil)
	}
	if err != nil {
		return 0, created, err
	}
	b.producer, err = b.s.Producer(ctx, topic, stream.ProducerOptions{Acks: stream.Acks(b.acks), BatchRecords: max(1000, b.batch)})
	return t.Partitions(), created, err
}

func (b *logbookBroker) write(ctx context.Context, partition int, values [][]byte) error {
	pending := make([]*stream.Pending, len(values))
	for i, v := range values {
		var err error
		if pending[i], err = b.producer.SendTo(ctx, partition, record.Record{Value: v}); err != nil {
			return err
		}
	}
	for _, p := range pending {
		if _, err := p.Wait(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (b *logbookBroker) read(ctx context.Context, from []int64, visit func([]byte)) error {
	errs := make([]error, len(from))
	var group sync.WaitGroup
	for p, offset := range from {
		group.Go(func() {
			for ctx.Err() == nil {
				r, err := b.s.Transport().Fetch(ctx, stream.Fetch{
					Partition: stream.Partition{Topic: b.topic, ID: p}, Offset: offset,
					MaxWait: 500 * time.Millisecond, SharedBuffers: true,
				})
				if err != nil {
					if ctx.Err() == nil {
						errs[p] = err
					}
					return
				}
				for i := range r.Records {
					visit(r.Records[i].Value)
				}
				offset = r.NextOffset
			}
		})
	}
	group.Wait()
	return errors.Join(errs...)
}

func (b *logbookBroker) endOffsets(ctx context.Context) ([]int64, error) {
	t, err := b.c.Topic(ctx, b.topic)
	if err != nil {
		return nil, err
	}
	out := make([]int64, len(t.Partitions))
	for p := range out {
		if out[p], err = b.c.Latest(ctx, b.topic, p); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (b *logbookBroker) remove(ctx context.Context) error { return b.c.DeleteTopic(ctx, b.topic) }

func (b *logbookBroker) Close() {
	_ = b.s.Close()
	_ = b.c.Close()
}
