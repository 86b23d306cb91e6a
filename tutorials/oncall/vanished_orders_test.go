//go:build exhaustive

package oncall

import (
	"context"
	"errors"
	"iter"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type (
	sendFunc = func(ctx context.Context, client *kgo.Client, r *kgo.Record, confirm func())
	shipFunc = func(ctx context.Context, order []byte) error
)

func storefrontWith(send sendFunc, exit func(ctx context.Context, client *kgo.Client), more ...kgo.Opt) storefrontService {
	return func(ctx context.Context, opts []kgo.Opt, orders iter.Seq[[]byte], confirm func([]byte)) error {
		client, err := kgo.NewClient(append(opts, more...)...)
		if err != nil {
			return err
		}
		defer client.Close()
		for order := range orders {
			send(ctx, client, &kgo.Record{Topic: "orders", Value: order}, func() { confirm(order) })
		}
		if exit != nil {
			exit(ctx, client)
		}
		return nil
	}
}

// concurrentStorefront waits for its orders without calling Flush.
func concurrentStorefront(
	ctx context.Context, opts []kgo.Opt, orders iter.Seq[[]byte], confirm func([]byte),
) error {
	client, err := kgo.NewClient(opts...)
	if err != nil {
		return err
	}
	defer client.Close()

	var writes sync.WaitGroup
	for order := range orders {
		writes.Go(func() {
			r := &kgo.Record{Topic: "orders", Value: order}
			if client.ProduceSync(context.WithoutCancel(ctx), r).FirstErr() == nil {
				confirm(order)
			}
		})
	}
	writes.Wait()
	return nil
}

func shippingWith(handle func(ctx context.Context, client *kgo.Client, batch []*kgo.Record, ship shipFunc) error, more ...kgo.Opt) shippingService {
	return func(ctx context.Context, opts []kgo.Opt, ship shipFunc) error {
		client, err := kgo.NewClient(append(append(opts, kgo.ConsumerGroup("shipping"), kgo.ConsumeTopics("orders")), more...)...)
		if err != nil {
			return err
		}
		defer client.Close()
		for ctx.Err() == nil {
			if err := handle(ctx, client, client.PollRecords(ctx, 5).Records(), ship); err != nil {
				return err
			}
		}
		return nil
	}
}

func shipAll(ctx context.Context, _ *kgo.Client, batch []*kgo.Record, ship shipFunc) error {
	for _, r := range batch {
		if err := ship(ctx, r.Value); err != nil {
			return err
		}
	}
	return nil
}

// shippingEach returns a service that commits each order for which handle returns nil.
func shippingEach(handle func(ctx context.Context, order []byte, ship shipFunc) error) shippingService {
	return shippingWith(func(ctx context.Context, client *kgo.Client, batch []*kgo.Record, ship shipFunc) error {
		for _, r := range batch {
			if err := handle(ctx, r.Value, ship); err != nil {
				return err
			}
		}
		return client.CommitRecords(ctx, batch...)
	}, kgo.DisableAutoCommit())
}

// shippingWithBackoff retries after 1, 2, 4 seconds and so on, and then drops the order.
func shippingWithBackoff(retries int) shippingService {
	return shippingEach(func(ctx context.Context, order []byte, ship shipFunc) error {
		for n := 0; ship(ctx, order) != nil && n < retries; n++ {
			select {
			case <-time.After(time.Second << n):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		return nil
	})
}

func ignoreTimeout(ctx context.Context, order []byte, ship shipFunc) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := ship(ctx, order); !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return nil
}

func TestGradeVanishedOrders(t *testing.T) {
	t.Parallel()
	cases := subtests{t: t}
	defer cases.Wait()
	background, manual := context.Background(), kgo.DisableAutoCommit()
	async := func(_ context.Context, client *kgo.Client, r *kgo.Record, confirm func()) {
		client.Produce(background, r, nil)
		confirm()
	}
	flush := func(_ context.Context, client *kgo.Client) { _ = client.Flush(background) }
	canceledFlush := func(ctx context.Context, client *kgo.Client) { _ = client.Flush(ctx) }
	sleep := func(context.Context, *kgo.Client) { time.Sleep(2 * time.Second) }
	onResult := func(anyResult bool) sendFunc {
		return func(_ context.Context, client *kgo.Client, r *kgo.Record, confirm func()) {
			client.Produce(background, r, func(_ *kgo.Record, err error) {
				if err == nil || anyResult {
					confirm()
				}
			})
		}
	}
	flushing := storefrontWith(onResult(false), flush)
	commitAfter := shippingWith(func(ctx context.Context, client *kgo.Client, batch []*kgo.Record, ship shipFunc) error {
		if err := shipAll(ctx, client, batch, ship); err != nil {
			return err
		}
		return client.CommitRecords(ctx, batch...)
	}, manual)
	cancelable := func(ctx context.Context, client *kgo.Client, r *kgo.Record, confirm func()) {
		client.Produce(ctx, r, func(_ *kgo.Record, err error) {
			if err == nil {
				confirm()
			}
		})
	}
	const notConfirmed = "(?s)o-2013 came just before SIGTERM and was not confirmed.*gets SIGTERM"
	const notStored = "o-2011 was confirmed, but is not in the topic"
	for _, c := range []struct {
		name       string
		storefront storefrontService
		shipping   shippingService
		want       string
	}{
		{"flush, and commit after the work", flushing, commitAfter, ""},
		{"waiting for each order", storefrontWith(func(ctx context.Context, client *kgo.Client, r *kgo.Record, confirm func()) {
			if client.ProduceSync(ctx, r).FirstErr() == nil {
				confirm()
			}
		}, nil), commitAfter, ""},
		{"a goroutine for each order", concurrentStorefront, commitAfter, ""},
		{"a long linger", storefrontWith(onResult(false), flush, kgo.ProducerLinger(time.Second)),
			commitAfter, ""},
		{"the default autocommit", flushing, shippingWith(shipAll), ""},
		{"marking after the work", flushing, shippingWith(func(ctx context.Context, client *kgo.Client, batch []*kgo.Record, ship shipFunc) error {
			for _, r := range batch {
				if err := ship(ctx, r.Value); err != nil {
					return err
				}
				client.MarkCommitRecords(r)
			}
			return nil
		}, kgo.AutoCommitMarks()), ""},
		{"retrying for years", flushing, shippingWithBackoff(30), ""},

		{"only a callback", storefrontWith(onResult(false), nil), commitAfter,
			notConfirmed + ".*still in the buffer"},
		{"a callback and no linger", storefrontWith(onResult(false), nil, kgo.ProducerLinger(0)),
			commitAfter, notConfirmed},
		{"a callback and a sleep", storefrontWith(onResult(false), sleep), commitAfter, notConfirmed},
		{"a callback and a canceled flush", storefrontWith(onResult(false), canceledFlush),
			commitAfter, notConfirmed},
		{"a callback and a canceled write", storefrontWith(cancelable, flush), commitAfter,
			notConfirmed + ".*" + context.Canceled.Error()},
		{"giving up", flushing, shippingWithBackoff(4), "(?s)never shipped.*ship-1/outage"},
		{"ignoring a timeout", flushing, shippingEach(ignoreTimeout), "(?s)never shipped.*ship-1/timeout"},
		{"only a flush", storefrontWith(async, flush), commitAfter, "(?s)o-2001 was confirmed, but is not in the topic.*permanent-error"},
		{"confirming any result", storefrontWith(onResult(true), flush), commitAfter, "(?s)o-2001 was confirmed.*gives up on it.*confirms it"},
		{"ignoring a failed shipment", flushing, shippingWith(func(ctx context.Context, client *kgo.Client, batch []*kgo.Record, ship shipFunc) error {
			_ = shipAll(ctx, client, batch, ship)
			return client.CommitRecords(ctx, batch...)
		}, manual), "(?s)o-2001 is in the topic, but was never shipped.*error from ship"},
		{"no linger", storefrontWith(async, nil, kgo.ProducerLinger(0)), commitAfter, notStored},
		{"a sleep", storefrontWith(async, sleep), commitAfter, notStored},
		{"flush with the canceled context", storefrontWith(async, canceledFlush), commitAfter, notStored},
		{"produce with the canceled context", storefrontWith(func(ctx context.Context, client *kgo.Client, r *kgo.Record, confirm func()) {
			client.Produce(ctx, r, nil)
			confirm()
		}, flush), commitAfter, "(?s)" + notStored + ".*" + context.Canceled.Error()},
		{"ignoring the error", storefrontWith(func(ctx context.Context, client *kgo.Client, r *kgo.Record, confirm func()) {
			client.ProduceSync(ctx, r)
			confirm()
		}, nil), commitAfter, notStored},
		{"never confirming", storefrontWith(func(ctx context.Context, client *kgo.Client, r *kgo.Record, _ func()) {
			client.ProduceSync(ctx, r)
		}, nil), commitAfter, "o-2001 was not confirmed"},
		{"committing first", flushing, shippingWith(func(ctx context.Context, client *kgo.Client, batch []*kgo.Record, ship shipFunc) error {
			_ = client.CommitRecords(ctx, batch...)
			return shipAll(ctx, client, batch, ship)
		}, manual), "(?s)o-2004 is in the topic, but was never shipped.*sends a commit.*SIGTERM"},
		{"committing first, and finishing the batch", flushing, shippingWith(func(ctx context.Context, client *kgo.Client, batch []*kgo.Record, ship shipFunc) error {
			_ = client.CommitRecords(ctx, batch...)
			return shipAll(background, client, batch, ship)
		}, manual), "(?s)o-2008 is in the topic, but was never shipped.*is killed"},
		{"committing after a failure", flushing, shippingWith(func(ctx context.Context, client *kgo.Client, batch []*kgo.Record, ship shipFunc) error {
			_ = shipAll(ctx, client, batch, ship)
			return client.CommitRecords(background, batch...)
		}, manual), "o-2004 is in the topic, but was never shipped"},
		{"greedy autocommit", flushing, shippingWith(shipAll, kgo.GreedyAutoCommit()), "o-2004 is in the topic, but was never shipped"},
		{"shipping in the background", flushing, shippingWith(func(ctx context.Context, client *kgo.Client, batch []*kgo.Record, ship shipFunc) error {
			go func() { _ = shipAll(ctx, client, batch, ship) }()
			return nil
		}), "never shipped"},
		{"a commit from each worker", flushing, shippingWith(func(ctx context.Context, client *kgo.Client, batch []*kgo.Record, ship shipFunc) error {
			var workers sync.WaitGroup
			for _, r := range batch {
				workers.Go(func() {
					if ship(ctx, r.Value) == nil {
						_ = client.CommitRecords(background, r)
					}
				})
			}
			workers.Wait()
			return nil
		}, manual), "never shipped|before it was shipped"},
		{"an early commit that a lower one replaces", flushing, shippingWith(func(ctx context.Context, client *kgo.Client, batch []*kgo.Record, ship shipFunc) error {
			if len(batch) == 0 {
				return nil
			}
			_ = client.CommitRecords(ctx, batch...)
			previous := *batch[0]
			previous.Offset--
			_ = client.CommitRecords(ctx, &previous)
			if err := shipAll(ctx, client, batch, ship); err != nil {
				return err
			}
			return client.CommitRecords(ctx, batch...)
		}, manual), "(?s)past order o-2004 before it was shipped.*By luck"},
		{"never committing", flushing, shippingWith(shipAll, manual), "still has a lag of 12"},
		{"nothing", flushing, func(context.Context, []kgo.Opt, shipFunc) error { return nil }, "never shipped; shipping-1 returned although"},
	} {
		cases.run(c.name, func(t *testing.T) {
			requireVerdict(t, c.want, GradeVanishedOrders(c.storefront, c.shipping))
		})
	}
}
