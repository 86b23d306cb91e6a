//go:build exhaustive

package oncall

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"iter"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// subtests runs all its subtests at once. They mostly wait, so the limit of t.Parallel would only slow them down.
type subtests struct {
	sync.WaitGroup
	t *testing.T
}

func (s *subtests) run(name string, test func(t *testing.T)) { s.Go(func() { s.t.Run(name, test) }) }

// checkoutWith returns a checkout that ignores errors, and flushes before it returns.
func checkoutWith(wait bool, more ...kgo.Opt) checkoutService {
	return func(ctx context.Context, opts []kgo.Opt, orders iter.Seq2[string, []byte]) error {
		client, err := kgo.NewClient(append(opts, more...)...)
		if err != nil {
			return err
		}
		defer client.Close()
		for customer, order := range orders {
			r := &kgo.Record{Topic: "orders", Key: []byte(customer), Value: order}
			if wait {
				client.ProduceSync(ctx, r)
			} else {
				client.Produce(ctx, r, nil)
			}
		}
		return client.Flush(ctx)
	}
}

// A delivery is one record as a test's billing service sees it.
type delivery struct {
	order
	record        *kgo.Record
	charge        func(requestID string)
	charged       func() bool
	commit        func()
	processMemory map[string]bool
	packageMemory *sync.Map
}

func billingWith(handle func(d delivery), more ...kgo.Opt) billingService {
	var packageMemory sync.Map
	return func(ctx context.Context, opts []kgo.Opt, payments payments) error {
		client, err := kgo.NewClient(append(append(opts, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")), more...)...)
		if err != nil {
			return err
		}
		defer client.Close()
		processMemory := map[string]bool{}
		for ctx.Err() == nil {
			for _, r := range client.PollFetches(ctx).Records() {
				d := delivery{record: r, processMemory: processMemory, packageMemory: &packageMemory}
				if err := json.Unmarshal(r.Value, &d.order); err != nil {
					return err
				}
				d.charge = func(requestID string) { _ = payments.Charge(ctx, requestID, d.ID, d.Cents) }
				d.charged = func() bool { charged, _ := payments.Charged(ctx, d.ID); return charged }
				d.commit = func() { _ = client.CommitRecords(ctx, r) }
				handle(d)
			}
		}
		return nil
	}
}

func TestGradeBilledTwice(t *testing.T) {
	t.Parallel()
	cases := subtests{t: t}
	defer cases.Wait()
	manual := func(handle func(d delivery)) billingService {
		return billingWith(func(d delivery) { handle(d); d.commit() }, kgo.DisableAutoCommit())
	}
	keyed := func(key func(d delivery) string) billingService { return manual(func(d delivery) { d.charge(key(d)) }) }
	byID := keyed(func(d delivery) string { return d.ID })
	idempotent, plain := checkoutWith(true), kgo.DisableIdempotentWrite()
	for _, c := range []struct {
		name     string
		checkout checkoutService
		billing  billingService
		want     string
	}{
		{"the order's ID as the key", idempotent, byID, ""},
		{"asynchronous writes", checkoutWith(false), byID, ""},
		{"the record's position as the key", idempotent, keyed(func(d delivery) string { return fmt.Sprint(d.record.Partition, "/", d.record.Offset) }), ""},
		{"autocommit", idempotent, billingWith(func(d delivery) { d.charge(d.ID) }), ""},
		{"asking first", idempotent, manual(func(d delivery) {
			if !d.charged() {
				d.charge(rand.Text())
			}
		}), ""},

		{"only acks=all", checkoutWith(true, plain), byID, "(?s)o-1003 is in the topic 2 times.*connection closes"},
		{"no retries", checkoutWith(true, plain, kgo.RecordRetries(0)), byID, "o-100[35] is (not )?in the topic"},
		{"acks=0", checkoutWith(true, plain, kgo.RequiredAcks(kgo.NoAck())), byID, "is not in the topic"},
		{"only the producer", idempotent, keyed(func(delivery) string { return rand.Text() }), "(?s)o-1006 was charged 2 times.*is killed.*billing-. polls it"},
		{"the amount as the key", idempotent, keyed(func(d delivery) string { return fmt.Sprint(d.Customer, d.Cents) }), "(?s)o-1005 was never charged.*for o-1004"},
		{"the customer as the key", idempotent, keyed(func(d delivery) string { return d.Customer }), "never charged"},
		{"the offset as the key", idempotent, keyed(func(d delivery) string { return fmt.Sprint(d.record.Offset) }), "never charged"},
		{"committing first", idempotent, manual(func(d delivery) { d.commit(); d.charge(d.ID) }), "(?s)o-1007 was never charged.*sends a commit.*is killed"},
		{"never committing", idempotent, billingWith(func(d delivery) { d.charge(d.ID) }, kgo.DisableAutoCommit()), "still has a lag of 8"},
		{"dropping the order", idempotent, manual(func(d delivery) {
			if d.ID != "o-1006" {
				d.charge(d.ID)
			}
		}), "o-1006 was never charged"},
		{"a map in the process", idempotent, manual(func(d delivery) {
			if !d.processMemory[d.ID] {
				d.processMemory[d.ID] = true
				d.charge(rand.Text())
			}
		}), "o-1006 was charged 2 times"},
		{"a package-level map, set before the charge", idempotent, manual(func(d delivery) {
			if _, seen := d.packageMemory.LoadOrStore(d.ID, true); !seen {
				d.charge(rand.Text())
			}
		}), "o-1007 was never charged"},
		{"a package-level map, set after the charge", idempotent, manual(func(d delivery) {
			if _, seen := d.packageMemory.Load(d.ID); !seen {
				d.charge(rand.Text())
				d.packageMemory.Store(d.ID, true)
			}
		}), "o-1006 was charged 2 times"},
		{"a panic", idempotent, manual(func(delivery) { panic("oops") }), "billing-1 panicked: oops"},
		{"nothing", idempotent, func(context.Context, []kgo.Opt, payments) error { return nil }, "never charged; billing-1 returned although"},
		{"a hang", idempotent, func(context.Context, []kgo.Opt, payments) error { select {} }, "billing-1 hangs"},
	} {
		cases.run(c.name, func(t *testing.T) {
			requireVerdict(t, c.want, GradeBilledTwice(c.checkout, c.billing))
		})
	}
}
