package kafkatest_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
)

// An indexer indexes the records of each poll, and then marks them for the next commit.
type indexer struct{ flaw string }

type indexFunc = func(ctx context.Context, r *kgo.Record) error

func (x indexer) run(ctx context.Context, opts []kgo.Opt, index indexFunc) error {
	opts = append(opts, kgo.ConsumerGroup("search"), kgo.ConsumeTopics("orders"), kgo.AutoCommitMarks())
	client, err := kgo.NewClient(opts...)
	if err != nil {
		return err
	}
	defer client.Close()

	var stopping atomic.Bool
	defer context.AfterFunc(ctx, func() { stopping.Store(true) })()
	handle := func(batch []*kgo.Record) error {
		for _, r := range batch {
			if x.flaw == "stop early" && stopping.Load() {
				break
			}
			if err := x.indexOne(ctx, r, index); err != nil {
				return err
			}
		}
		client.MarkCommitRecords(batch...)
		return nil
	}

	var workers sync.WaitGroup
	defer workers.Wait()
	for {
		batch := client.PollFetches(ctx).Records()
		if ctx.Err() != nil {
			return nil
		}
		if x.flaw == "concurrent polls" {
			workers.Go(func() {
				for handle(batch) != nil && ctx.Err() == nil {
				}
			})
		} else if err := handle(batch); err != nil && x.flaw != "skip poll" {
			return err
		}
	}
}

func (x indexer) indexOne(ctx context.Context, r *kgo.Record, index indexFunc) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	err := index(ctx, r)
	if x.flaw == "ignore timeouts" && errors.Is(err, context.DeadlineExceeded) {
		return nil
	}
	return err
}

func (x indexer) sweep(t testing.TB, opt kafkatest.Options) {
	opt.Topics = oneTopic.Topics
	kafkatest.Sweep(t, opt, func(t testing.TB, r *kafkatest.Run) {
		r.Produce("orders", "a", "b")
		indexed := map[int64]bool{}
		r.Consumer("search", []string{"orders"}, func(p *kafkatest.Process) error {
			return x.run(p.Ctx, p.Opts, func(ctx context.Context, r *kgo.Record) error {
				return p.Call(ctx, "index", string(r.Value), func() { indexed[r.Offset] = true })
			})
		})
		require.Len(t, indexed, 2, "an order is not indexed")
	})
}

// An outbox writes two rows in one request, and deletes those that were sent.
type outbox struct {
	twoTopics bool
	trust     string // the result that it takes for a row's: "first", "last", "index", or its own
}

func (o outbox) run(ctx context.Context, opts []kgo.Opt, remove func(row string)) error {
	client, err := kgo.NewClient(append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		return err
	}
	defer client.Close()

	rows := []*kgo.Record{
		{Topic: "orders", Partition: 1, Value: []byte("a")},
		{Topic: "orders", Partition: 0, Value: []byte("b")},
	}
	if o.twoTopics {
		rows[1].Topic = "refunds"
	}

	results := client.ProduceSync(ctx, rows...)
	for i, result := range results {
		switch o.trust {
		case "first":
			result.Err = results[0].Err
		case "last":
			result.Err = results[1].Err
		case "index":
			result.Record = rows[i]
		}
		if result.Err == nil {
			remove(string(result.Record.Value))
		}
	}
	return nil
}

func (o outbox) sweep(t testing.TB, opt kafkatest.Options) {
	opt.Topics = map[string]int{"orders": 2, "refunds": 1}
	kafkatest.Sweep(t, opt, func(t testing.TB, r *kafkatest.Run) {
		removed := []string{}
		r.Job(func(p *kafkatest.Process) error {
			return o.run(p.Ctx, p.Opts, func(row string) {
				p.Do(func() { removed = append(removed, row) })
			})
		})

		stored := append(r.Values("orders"), r.Values("refunds")...)
		require.Subset(t, stored, removed, "a row is lost")
		if r.Fault == kafkatest.PermanentError {
			require.Less(t, len(stored), 2, "a refused row is stored")
		} else {
			require.Subset(t, stored, []string{"a", "b"})
		}
	})
}
