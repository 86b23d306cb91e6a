package oncall

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
	"logbook/engine/stream"
)

// The services of lesson 26, and the payment provider that they call.
type (
	checkoutService = func(ctx context.Context, opts []kgo.Opt, orders iter.Seq2[string, []byte]) error
	billingService  = func(ctx context.Context, opts []kgo.Opt, payments payments) error
	payments        = interface {
		Charge(ctx context.Context, requestID, orderID string, cents int) error
		Charged(ctx context.Context, orderID string) (bool, error)
	}
)

// BilledTwice replays the incident of lesson 26. checkout writes each customer's orders to the topic "orders", and
// billing charges for them as the group "billing". The topic "charges" is the payment provider's statement.
func BilledTwice(checkout checkoutService, billing billingService) *Incident {
	return replay(billingCluster, func(in *Incident) {
		placeOrders(in, checkout, false)
		provider := &provider{killAfter: "o-1006"}
		provider.bill(in, billing, in.Cluster.Records("orders"))
		for _, c := range provider.statement() {
			in.Cluster.Produce("charges", fmt.Sprintf(`{"order":%q,"cents":%d,"caller":%q}`, c.order, c.cents, c.caller))
		}
	})
}

// GradeBilledTwice checks that each order is stored once and charged once, although a response is lost, a request is
// refused, and billing is killed just before one charge and just after another. Then it sweeps both services.
func GradeBilledTwice(checkout checkoutService, billing billingService) error {
	err := grade(billingCluster, func(in *Incident) {
		placeOrders(in, checkout, true)
		records := in.Cluster.Records("orders")
		requireStoredOnce(in, billedOrders, records)
		// A service that relies on its memory cannot tell these two kills apart, so it fails even if that memory is a
		// package-level variable, which outlives a simulated kill.
		provider := &provider{killAfter: "o-1006", killBefore: "o-1007"}
		last := provider.bill(in, billing, records)
		provider.requireChargedOnce(in, billedOrders, last)
		in.requireCommitted("billing", "orders", records)
	})
	if err != nil {
		return err
	}
	if err := sweepCheckout(checkout); err != nil {
		return err
	}
	return sweepBilling(billing)
}

// sweepCheckout checks that checkout stores each order once, or reports an error. The orders go to
// different partitions, so that either can fail alone.
func sweepCheckout(checkout checkoutService) error {
	orders := slices.Clone(billedOrders[:2])
	for i := range orders {
		orders[i].Customer = keysOfPartition("c-", i, len(orders), 1)[0]
	}

	return sweep(map[string]int{"orders": len(orders)}, func(tr *trial) {
		if slices.Contains([]kafkatest.Fault{kafkatest.CrashBefore, kafkatest.CrashAfter, kafkatest.Sigterm}, tr.Fault) {
			tr.t.Skip("a checkout that is interrupted cannot know whether the order is stored")
		}

		tr.runJob("checkout", func(p *process, _ callFunc) error {
			stored := tr.Records("orders") // after an error, only the missing orders are placed again
			return checkout(p.ctx, p.opts, func(yield func(string, []byte) bool) {
				for _, o := range orders {
					if hasRecord(stored, o.ID) {
						continue
					}
					p.note(o.ID, "Customer %s places the order.", o.Customer)
					if !yield(o.Customer, o.encode()) {
						return
					}
				}
			})
		})

		for _, o := range orders {
			tr.note(o.ID, "%s has reported no error.", tr.last.name)
		}
		requireStoredOnce(tr.Incident, orders, tr.Records("orders"))
	})
}

func sweepBilling(billing billingService) error {
	opt := kafkatest.Options{Topics: map[string]int{"orders": 1}, SweepOutage: longOutage}
	return sweepCluster(opt, func(tr *trial) {
		orders, provider := billedOrders[:2], &provider{}
		tr.Produce("orders", string(orders[0].encode()), string(orders[1].encode()))
		tr.runConsumer("billing", "orders", func(p *process, call callFunc) error {
			return billing(p.ctx, p.opts, sweptProvider{providerClient{provider, p}, call})
		})
		provider.requireChargedOnce(tr.Incident, orders, tr.last)
	})
}

var billingCluster = kafkatest.Options{Topics: map[string]int{"orders": 2, "charges": 1}}

type order struct {
	ID       string `json:"id"`
	Customer string `json:"customer"`
	Cents    int    `json:"cents"`
}

func (o order) encode() []byte {
	value, _ := json.Marshal(o) // cannot fail for these fields
	return value
}

// billedOrders includes a customer who buys the same thing twice in a row.
var billedOrders = []order{
	{"o-1001", "c-17", 1250}, {"o-1002", "c-23", 4900}, {"o-1003", "c-42", 1999}, {"o-1004", "c-58", 750},
	{"o-1005", "c-58", 750}, {"o-1006", "c-23", 8400}, {"o-1007", "c-17", 3100}, {"o-1008", "c-61", 1999},
}

// placeOrders runs checkout until it has taken every order. One Produce response is lost, and one request may be refused.
func placeOrders(in *Incident, checkout checkoutService, refuse bool) {
	p := in.start("checkout-1", func(p *process) error {
		return checkout(p.ctx, p.opts, func(yield func(string, []byte) bool) {
			for _, o := range billedOrders {
				p.exitIfKilled()
				p.note(o.ID, "Customer %s places the order.", o.Customer)
				switch {
				case o.ID == "o-1003":
					in.Cluster.DropResponses(kafkatest.Requests{Type: "Produce"})
				case o.ID == "o-1005" && refuse:
					in.Cluster.FailRequests(kafkatest.Requests{Type: "Produce"}, "NOT_ENOUGH_REPLICAS")
					p.note(o.ID, "The broker will refuse the next Produce request with NOT_ENOUGH_REPLICAS, a temporary error.")
				}
				if !yield(o.Customer, o.encode()) {
					return
				}
			}
		})
	})
	if !in.await(p.exited.Load) {
		in.failf(p.lastRecord(), "%s hangs: it did not write the orders and return", p.name)
	}
}

func requireStoredOnce(in *Incident, orders []order, records []stream.Delivered) {
	for _, o := range orders {
		var places []string
		for _, r := range records {
			if recordID(r.Value) == o.ID {
				places = append(places, fmt.Sprintf("orders/%d, offset %d", r.Partition, r.Offset))
			}
		}
		if len(places) == 0 {
			in.failf(o.ID, "order %s is not in the topic \"orders\"", o.ID)
		}
		if len(places) > 1 {
			in.note(o.ID, "The topic has it at %s.", strings.Join(places, " and at "))
			in.failf(o.ID, "order %s is in the topic %d times", o.ID, len(places))
		}
	}
}

// provider is the payment provider. It kills its caller at the first request for the orders killBefore and killAfter.
type provider struct {
	mu                    sync.Mutex
	killBefore, killAfter string
	charges               []charge
}

type charge struct {
	request, order, caller string
	cents                  int
}

func (pr *provider) statement() []charge {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	return slices.Clone(pr.charges)
}

func (pr *provider) requireChargedOnce(in *Incident, orders []order, last *process) {
	for _, o := range orders {
		charges := slices.DeleteFunc(pr.statement(), func(c charge) bool { return c.order != o.ID })
		switch {
		case len(charges) == 0:
			in.failf(o.ID, "order %s was never charged%s", o.ID, last.excuse())
		case len(charges) > 1:
			in.failf(o.ID, "order %s was charged %d times", o.ID, len(charges))
		case charges[0].cents != o.Cents:
			in.failf(o.ID, "order %s was charged %d cents instead of %d", o.ID, charges[0].cents, o.Cents)
		}
	}
}

// bill runs billing until its group has caught up, restarts it after each kill, and returns the last process.
func (pr *provider) bill(in *Incident, billing billingService, records []stream.Delivered) *process {
	for n := 1; ; n++ {
		p := in.start(fmt.Sprint("billing-", n), func(p *process) error { return billing(p.ctx, p.opts, providerClient{pr, p}) })
		in.await(func() bool { return p.gone() || len(in.uncommitted("billing", "orders", records)) == 0 })
		p.stop()
		if !p.wasKilled.Load() {
			return p
		}
		in.expireSessions("billing")
	}
}

// providerClient is the provider as one process sees it.
type providerClient struct {
	*provider
	p *process
}

func (c providerClient) Charge(ctx context.Context, requestID, orderID string, cents int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.p.exitIfKilled()
	if err := ctx.Err(); err != nil {
		return err
	}
	if orderID != "" && orderID == c.killBefore {
		c.killBefore = ""
		c.p.note(orderID, "%s calls Charge, but the request has not left the machine yet.", c.p.name)
		c.p.os.Kill("out of memory")
		c.p.exitIfKilled()
	}
	if i := slices.IndexFunc(c.charges, func(old charge) bool { return requestID != "" && old.request == requestID }); i >= 0 {
		c.p.note(orderID, "%s calls Charge with request ID %q. The provider ignores it: it has seen that ID, for %s.", c.p.name, requestID, c.charges[i].order)
	} else {
		c.charges = append(c.charges, charge{requestID, orderID, c.p.name, cents})
		c.p.note(orderID, "%s calls Charge with request ID %q. The provider charges %d cents.", c.p.name, requestID, cents)
	}
	if orderID != "" && orderID == c.killAfter {
		c.killAfter = ""
		c.p.os.Kill("out of memory")
		c.p.exitIfKilled()
	}
	return nil
}

func (c providerClient) Charged(ctx context.Context, orderID string) (bool, error) {
	c.p.exitIfKilled()
	charged := slices.ContainsFunc(c.statement(), func(old charge) bool { return old.order == orderID })
	c.p.note(orderID, "%s calls Charged, which returns %t.", c.p.name, charged)
	return charged, ctx.Err()
}

// sweptProvider makes each call of the provider a point of a sweep.
type sweptProvider struct {
	client providerClient
	call   callFunc
}

func (s sweptProvider) Charge(ctx context.Context, requestID, orderID string, cents int) error {
	var err error
	callErr := s.call(ctx, "Charge", orderID, func() { err = s.client.Charge(ctx, requestID, orderID, cents) })
	return cmp.Or(callErr, err)
}

func (s sweptProvider) Charged(ctx context.Context, orderID string) (charged bool, err error) {
	if callErr := s.call(ctx, "Charged", orderID, func() { charged, err = s.client.Charged(ctx, orderID) }); callErr != nil {
		return false, callErr
	}
	return charged, err
}
