package bench

import (
	"context"
	"crypto/rand"
	"strings"
)

// Broker is a client of the broker under test. Its methods are safe for concurrent use.
type Broker interface {
	// prepare creates the topic if it is missing, and returns its partition count.
	prepare(ctx context.Context, topic string, partitions int) (n int, created bool, err error)
	// write stores values in a partition.
	write(ctx context.Context, partition int, values [][]byte) error
	// read calls visit for each value, starting at the given offset in each partition, until ctx is done.
	read(ctx context.Context, from []int64, visit func(value []byte)) error
	// endOffsets returns the end offset of each partition.
	endOffsets(ctx context.Context) ([]int64, error)
	remove(ctx context.Context) error
	Close()
}

// A Topic is where a Workload writes and reads.
type Topic struct {
	broker    Broker
	starts    []int64 // the end offset of each partition before the run
	temporary bool
}

// OpenTopic creates the named topic, with the given number of partitions, if it is missing. If name
// is empty, it creates a temporary topic.
func OpenTopic(ctx context.Context, broker Broker, name string, partitions int) (*Topic, error) {
	unnamed := name == ""
	if unnamed {
		name = "bench-" + strings.ToLower(rand.Text()[:10])
	}
	partitions, created, err := broker.prepare(ctx, name, partitions)
	if err != nil {
		return nil, err
	}

	starts := make([]int64, partitions)
	if !created {
		if starts, err = broker.endOffsets(ctx); err != nil {
			return nil, err
		}
	}
	return &Topic{broker: broker, starts: starts, temporary: created && unnamed}, nil
}

// Close deletes a temporary topic, even if ctx is done.
func (t *Topic) Close(ctx context.Context) {
	if t.temporary {
		_ = t.broker.remove(context.WithoutCancel(ctx)) // a failed cleanup does not invalidate the results
	}
}
