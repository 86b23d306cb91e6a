package kafkatest_test

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
)

// This file has four services, each with variants, and one sweep for each. A sweep is not told which variant it runs.

var orders = []string{"a", "b", "c"}

type sweepFunc = func(t testing.TB, opt kafkatest.Options)

// A shop writes its customers' orders, and confirms them.
type shop struct {
	opts                           []kgo.Opt
	confirmAnyway, noFlush, useCtx bool
}

func (s shop) run(ctx context.Context, opts []kgo.Opt, next func() string, confirm func(order string)) error {
	client, err := kgo.NewClient(slices.Concat(s.opts, opts)...)
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		order := next()
		if order == "" {
			break
		}
		client.Produce(context.Background(), &kgo.Record{Topic: "orders", Key: []byte(order), Value: []byte(order)}, func(_ *kgo.Record, err error) {
			if err == nil || s.confirmAnyway {
				confirm(order)
			}
		})
	}
	if s.noFlush {
		return nil
	}
	if !s.useCtx {
		ctx = context.WithoutCancel(ctx)
	}
	return client.Flush(ctx)
}

func (s shop) sweep(t testing.TB, opt kafkatest.Options) {
	opt.Topics = map[string]int{"orders": 2}
	kafkatest.Sweep(t, opt, func(t testing.TB, r *kafkatest.Run) {
		// Without latency, the first order can be sent between a canceled Flush and Close.
		r.DelayRequests(kafkatest.Requests{Type: "Metadata"}, time.Millisecond)

		waiting, confirmed := orders, []string{}
		r.Job(func(p *kafkatest.Process) error {
			next := func() (order string) {
				time.Sleep(5 * time.Millisecond)
				p.Do(func() {
					if len(waiting) > 0 {
						order, waiting = waiting[0], waiting[1:]
					}
				})
				return order
			}
			return s.run(p.Ctx, p.Opts, next, func(order string) { p.Do(func() { confirmed = append(confirmed, order) }) })
		})
		stored := slices.Sorted(slices.Values(r.Values("orders")))
		require.Subset(t, stored, confirmed, "a confirmed order is lost")
		require.Equal(t, slices.Compact(slices.Clone(stored)), stored, "an order is stored twice")
		if !r.Crashed() && r.Fault != kafkatest.PermanentError {
			require.Equal(t, orders, stored, "an order is dropped")
		}
	})
}

// A biller charges for each order.
type biller struct {
	opts                                  []kgo.Opt
	commit                                string // "first", "log errors", "mark" or "auto"; by default after the work
	randomID, skipOnSigterm, inBackground bool
	attempts                              int // after which it moves on; 0 means no limit
	pause                                 time.Duration
}

type chargeFunc = func(ctx context.Context, requestID, order string) error

// billing is the service of the manual's example.
var billing = biller{}.run

func (b biller) run(ctx context.Context, opts []kgo.Opt, charge chargeFunc) error {
	own := []kgo.Opt{kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")}
	switch b.commit {
	case "auto":
	case "mark":
		own = append(own, kgo.AutoCommitMarks())
	default:
		own = append(own, kgo.DisableAutoCommit())
	}
	client, err := kgo.NewClient(slices.Concat(own, opts, b.opts)...)
	if err != nil {
		return err
	}
	defer client.CloseAllowingRebalance()
	var workers sync.WaitGroup
	defer workers.Wait()
	for ctx.Err() == nil {
		for _, r := range client.PollRecords(ctx, 2).Records() {
			if b.inBackground {
				workers.Go(func() { b.handle(context.WithoutCancel(ctx), client, r, charge) })
			} else if err := b.handle(ctx, client, r, charge); err != nil {
				return err
			}
		}
		client.AllowRebalance()
	}
	return nil
}

func (b biller) handle(ctx context.Context, client *kgo.Client, r *kgo.Record, charge chargeFunc) error {
	if b.commit == "first" {
		if err := client.CommitRecords(ctx, r); err != nil {
			return err
		}
	}
	requestID := string(r.Value)
	if b.randomID {
		requestID = rand.Text()
	}
	for n := 1; charge(ctx, requestID, string(r.Value)) != nil && n != b.attempts; n++ {
		if ctx.Err() != nil && b.skipOnSigterm {
			return client.CommitRecords(context.WithoutCancel(ctx), r)
		} else if ctx.Err() != nil {
			return ctx.Err()
		}
		time.Sleep(b.pause)
	}
	switch b.commit {
	case "":
		return client.CommitRecords(ctx, r)
	case "log errors":
		_ = client.CommitRecords(ctx, r)
	case "mark":
		client.MarkCommitRecords(r)
	}
	return nil
}

func (b biller) sweep(t testing.TB, opt kafkatest.Options) {
	opt.Topics = map[string]int{"orders": 2}
	kafkatest.Sweep(t, opt, func(t testing.TB, r *kafkatest.Run) {
		r.Produce("orders", orders...)
		charged, seen := []string{}, map[string]bool{}
		r.Consumer("billing", []string{"orders"}, func(p *kafkatest.Process) error {
			return b.run(p.Ctx, p.Opts, func(ctx context.Context, requestID, order string) error {
				return p.Call(ctx, "charge", order, func() {
					if !seen[requestID] {
						seen[requestID], charged = true, append(charged, order)
					}
				})
			})
		})
		require.ElementsMatch(t, orders, charged, "an order is not charged once")
	})
}

// An invoicer turns each order into an invoice, in transactions.
type invoicer struct{ commitAnyway, offsetsOutside, randomID bool }

func (v invoicer) run(ctx context.Context, opts []kgo.Opt, price func(order string) error) error {
	id := "invoicer"
	if v.randomID {
		id = rand.Text()
	}
	session, err := kgo.NewGroupTransactSession(append(opts,
		kgo.TransactionalID(id), kgo.ConsumerGroup("invoicer"), kgo.ConsumeTopics("orders"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	if err != nil {
		return err
	}
	defer session.Close()
	for work := context.WithoutCancel(ctx); ctx.Err() == nil; {
		batch := session.PollRecords(ctx, 2).Records()
		if len(batch) == 0 {
			continue
		}
		if err := session.Begin(); err != nil {
			return err
		}
		var failure error
		for _, r := range batch {
			if failure == nil {
				failure = price(string(r.Value))
			}
			if failure == nil {
				failure = session.ProduceSync(work, &kgo.Record{Topic: "invoices", Key: r.Value, Value: r.Value}).FirstErr()
			}
		}
		if failure == nil && v.offsetsOutside {
			if err = session.Client().EndTransaction(work, kgo.TryCommit); err == nil {
				err = session.Client().CommitRecords(work, batch...)
			}
		} else {
			_, err = session.End(work, kgo.TransactionEndTry(failure == nil || v.commitAnyway))
		}
		if err := errors.Join(failure, err); err != nil {
			return err
		}
	}
	return nil
}

func (v invoicer) sweep(t testing.TB, opt kafkatest.Options) {
	opt.Topics = map[string]int{"orders": 2, "invoices": 2}
	kafkatest.Sweep(t, opt, func(t testing.TB, r *kafkatest.Run) {
		r.Produce("orders", orders...)
		r.Consumer("invoicer", []string{"orders"}, func(p *kafkatest.Process) error {
			return v.run(p.Ctx, p.Opts, func(order string) error { return p.Call(t.Context(), "price", order, nil) })
		})
		require.ElementsMatch(t, orders, r.Values("invoices"), "an order has not one invoice")
	})
}

// A payroll writes all salaries in one transaction.
type payroll struct{ noAbortAfterWrite, abortWithCtx, commitWithCtx bool }

func (j payroll) run(ctx context.Context, opts []kgo.Opt, lookUp func(employee string) error) error {
	client, err := kgo.NewClient(append(opts, kgo.TransactionalID("payroll"))...)
	if err != nil {
		return err
	}
	defer client.Close()
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	end := func(cancelable bool, how kgo.TransactionEndTry) error {
		if cancelable {
			return client.EndTransaction(ctx, how)
		}
		return client.EndTransaction(context.WithoutCancel(ctx), how)
	}
	for _, employee := range orders {
		if err := lookUp(employee); err != nil {
			return errors.Join(err, end(j.abortWithCtx, kgo.TryAbort))
		}
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: "ledger", Value: []byte(employee)}).FirstErr(); err != nil {
			if j.noAbortAfterWrite {
				return err
			}
			return errors.Join(err, end(j.abortWithCtx, kgo.TryAbort))
		}
	}
	return end(j.commitWithCtx, kgo.TryCommit)
}

func (j payroll) sweep(t testing.TB, opt kafkatest.Options) {
	opt.Topics = map[string]int{"ledger": 1}
	kafkatest.Sweep(t, opt, func(t testing.TB, r *kafkatest.Run) {
		r.Job(func(p *kafkatest.Process) error {
			return j.run(p.Ctx, p.Opts, func(employee string) error { return p.Call(p.Ctx, "lookup", employee, nil) })
		})
		ledger := r.Values("ledger")
		require.Equal(t, slices.Repeat(orders, max(1, len(ledger)/len(orders))), ledger, "a run paid only some")
	})
}
