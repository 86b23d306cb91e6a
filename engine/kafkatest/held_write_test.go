package kafkatest_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
)

// A relay forwards a record from "orders" to "events".
type relay struct {
	*kgo.Client
	p     *kafkatest.Process
	order *kgo.Record
	park  func()
}

func (x *relay) mark() { x.MarkCommitRecords(x.order) }

// write uses a new client, and so a connection of its own.
func (x *relay) write(topic string, opts ...kgo.Opt) error {
	client, err := kgo.NewClient(append(opts, x.p.Opts...)...)
	if err != nil {
		return err
	}
	defer client.Close()
	return client.ProduceSync(context.Background(), &kgo.Record{Topic: topic}).FirstErr()
}

// sweepRelay returns a sweep with only CrashBefore. The order is marked when forward returns nil.
func sweepRelay(forward func(x *relay) error) sweepFunc {
	return func(t testing.TB, opt kafkatest.Options) {
		opt.Topics = map[string]int{"orders": 1, "events": 1, "parked": 1}
		kafkatest.Sweep(t, opt, func(t testing.TB, r *kafkatest.Run) {
			if r.Fault != "" && r.Fault != kafkatest.CrashBefore {
				t.Skip("no other fault holds a write")
			}
			r.Produce("orders", "a")

			parked := false
			r.Consumer("relay", []string{"orders"}, func(p *kafkatest.Process) error {
				x := &relay{p: p, park: func() { parked = true }}
				return x.run(forward)
			})

			require.False(t, parked, "the order is parked")
			require.Empty(t, r.Values("parked"))
			require.NotEmpty(t, r.Values("events"), "the event is lost")
			require.Equal(t, r.Fault == kafkatest.CrashBefore, r.Crashed())
		})
	}
}

func (x *relay) run(forward func(x *relay) error) (err error) {
	own := []kgo.Opt{kgo.ConsumerGroup("relay"), kgo.ConsumeTopics("orders"), kgo.AutoCommitMarks()}
	x.Client, err = kgo.NewClient(append(own, x.p.Opts...)...)
	if err != nil {
		return err
	}
	defer x.Close()

	for x.p.Ctx.Err() == nil {
		for _, x.order = range x.PollFetches(x.p.Ctx).Records() {
			if err := forward(x); err != nil {
				return err
			}
			x.mark()
		}
	}
	return nil
}

func markThenWrite(x *relay) error {
	x.mark()
	return x.write("events")
}

func writeInBackground(x *relay) error {
	go x.write("events")
	time.Sleep(50 * time.Millisecond)
	x.p.Do(nil) // an effect between the write and the commit does not hide the bug
	return nil
}

func markInTransaction(x *relay) error {
	client, err := kgo.NewClient(append(x.p.Opts, kgo.TransactionalID("relay"))...)
	if err != nil {
		return err
	}
	defer client.Close()

	if err := client.BeginTransaction(); err != nil {
		return err
	}
	if err := client.ProduceSync(x.p.Ctx, &kgo.Record{Topic: "events"}).FirstErr(); err != nil {
		return err
	}
	x.mark()
	return client.EndTransaction(x.p.Ctx, kgo.TryCommit)
}

func TestAHeldWriteIsNotASecondFault(t *testing.T) {
	t.Parallel()
	const short = 200 * time.Millisecond
	for name, c := range map[string]struct {
		deadline time.Duration
		giveUp   func(x *relay) error
	}{
		"exit":            {short, func(*relay) error { return context.DeadlineExceeded }},
		"panic":           {short, func(*relay) error { panic("timeout") }},
		"drop":            {2 * time.Second, func(*relay) error { return nil }},
		"park in a topic": {short, func(x *relay) error { return x.write("parked") }},
		"park with Call": {short, func(x *relay) error {
			return x.p.Call(x.p.Ctx, "park", "a", x.park)
		}},
		"park with Do": {short, func(x *relay) error {
			x.p.Do(x.park)
			return nil
		}},
	} {
		t.Run(name, func(t *testing.T) {
			sweepRelay(func(x *relay) error {
				written := make(chan error, 1)
				go func() { written <- x.write("events") }()
				select {
				case err := <-written:
					return err
				case <-time.After(c.deadline):
					return c.giveUp(x)
				}
			})(t, virtual)
		})
	}

	t.Run("drop after the client's timeout", func(t *testing.T) {
		sweepRelay(func(x *relay) error {
			x.write("events", kgo.DisableIdempotentWrite(), kgo.RecordRetries(0),
				kgo.ProduceRequestTimeout(short), kgo.RequestTimeoutOverhead(short))
			return nil
		})(t, virtual)
	})
}

func TestACommitMayOvertakeAWriteFromAnOutbox(t *testing.T) {
	t.Parallel()
	opt := kafkatest.Options{InMemory: true, Topics: map[string]int{"orders": 1, "events": 1}}
	kafkatest.Sweep(t, opt, func(t testing.TB, r *kafkatest.Run) {
		if r.Fault != "" && r.Fault != kafkatest.CrashBefore {
			t.Skip("no other fault holds a write")
		}
		r.Produce("orders", "a")

		saved := false
		r.Consumer("relay", []string{"orders"}, func(p *kafkatest.Process) error {
			x := &relay{p: p}
			go func() {
				for p.Ctx.Err() == nil {
					time.Sleep(300 * time.Millisecond)
					var due bool
					p.Do(func() { due = saved })
					if due && x.write("events") == nil {
						p.Do(func() { saved = false })
					}
				}
			}()
			return x.run(func(*relay) error {
				return p.Call(p.Ctx, "save", "a", func() { saved = true })
			})
		})
		require.NotEmpty(t, r.Values("events"))
	})
}
