//go:build exhaustive

package oncall

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// subtests runs all its subtests at once. They mostly wait, so the limit of t.Parallel would only slow them down.
type subtests struct {
	sync.WaitGroup
	t *testing.T
}

func (s *subtests) run(name string, test func(t *testing.T)) { s.Go(func() { s.t.Run(name, test) }) }

// checkoutWith returns a checkout that flushes before it returns. mode is "sync", "async", "careless", which ignores
// errors, or "forgetful", which returns only the last result.
func checkoutWith(mode string, more ...kgo.Opt) checkoutService {
	return func(ctx context.Context, opts []kgo.Opt, orders iter.Seq2[string, []byte]) error {
		client, err := kgo.NewClient(append(opts, more...)...)
		if err != nil {
			return err
		}
		defer client.Close()
		writes := kgo.AbortingFirstErrPromise(client)
		for customer, order := range orders {
			r := &kgo.Record{Topic: "orders", Key: []byte(customer), Value: order}
			if mode == "async" {
				client.Produce(ctx, r, writes.Promise())
			} else if mode == "forgetful" {
				err = client.ProduceSync(ctx, r).FirstErr()
			} else if err := client.ProduceSync(ctx, r).FirstErr(); err != nil && mode != "careless" {
				return err
			}
		}
		return errors.Join(err, writes.Err())
	}
}

// A delivery is one record as a test's billing service sees it.
type delivery struct {
	order
	record            *kgo.Record
	charge, tryCharge func(requestID string) // charge retries, and tryCharge ignores an error
	charged           func() bool
	commit            func()
	processMemory     map[string]bool
	packageMemory     *sync.Map
}

// retry calls f until it succeeds or ctx ends.
func retry(ctx context.Context, f func() error) {
	for f() != nil && ctx.Err() == nil {
		time.Sleep(tick)
	}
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
				d.tryCharge = func(requestID string) { _ = payments.Charge(ctx, requestID, d.ID, d.Cents) }
				d.charge = func(requestID string) {
					retry(ctx, func() error { return payments.Charge(ctx, requestID, d.ID, d.Cents) })
				}
				d.charged = func() (charged bool) {
					retry(ctx, func() (err error) {
						charged, err = payments.Charged(ctx, d.ID)
						return err
					})
					return charged
				}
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
	idempotent, plain := checkoutWith("sync"), kgo.DisableIdempotentWrite()
	for _, c := range []struct {
		name     string
		checkout checkoutService
		billing  billingService
		want     string
	}{
		{"the order's ID as the key", idempotent, byID, ""},
		{"asynchronous writes", checkoutWith("async"), byID, ""},
		{"the record's position as the key", idempotent, keyed(func(d delivery) string { return fmt.Sprint(d.record.Partition, "/", d.record.Offset) }), ""},
		{"autocommit", idempotent, billingWith(func(d delivery) { d.charge(d.ID) }), ""},
		{"asking first", idempotent, manual(func(d delivery) {
			if !d.charged() {
				d.charge(rand.Text())
			}
		}), ""},

		{"only acks=all", checkoutWith("sync", plain), byID, "(?s)o-1003 is in the topic 2 times.*connection closes"},
		{"no retries", checkoutWith("careless", plain, kgo.RecordRetries(0)), byID, "o-100[35] is (not )?in the topic"},
		{"acks=0", checkoutWith("careless", plain, kgo.RequiredAcks(kgo.NoAck())), byID, "is not in the topic"},
		{"ignoring a failed write", checkoutWith("careless"), byID, "(?s)o-1001 is not in the topic.*gives up on it.*Produce-1/permanent-error"},
		{"only the last error", checkoutWith("forgetful"), byID, "(?s)o-1001 is not in the topic.*permanent-error"},
		{"ignoring a failed charge", idempotent, manual(func(d delivery) { d.tryCharge(d.ID) }),
			"(?s)o-1001 was never charged.*error from Charge.*sends a commit.*Charge-1/lost-request"},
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
