package oncall

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
	"logbook/engine/stream"
)

// The services of lesson 27.
type (
	storefrontService = func(ctx context.Context, opts []kgo.Opt, orders iter.Seq[[]byte], confirm func(order []byte)) error
	shippingService   = func(ctx context.Context, opts []kgo.Opt, ship func(ctx context.Context, order []byte) error) error
)

// VanishedOrders replays the incident of lesson 27, a deploy of both services. storefront writes orders to the topic
// "orders" and confirms them, and shipping ships them as the group "shipping". The topics "confirmations" and
// "shipments" list what they did.
func VanishedOrders(storefront storefrontService, shipping shippingService) *Incident {
	return replay(shippingCluster, func(in *Incident) {
		confirmed := deployStorefront(in, storefront, 0)
		w := &warehouse{terminateAt: "o-2004"}
		w.run(in, shipping, in.Cluster.Records("orders"))
		for topic, ids := range map[string][]string{"confirmations": confirmed, "shipments": w.shipped.list()} {
			for _, id := range ids {
				in.Cluster.Produce(topic, fmt.Sprintf(`{"id":%q}`, id))
			}
		}
	})
}

// GradeVanishedOrders checks that every confirmed order is shipped, although storefront is terminated while the broker
// refuses writes, and shipping is terminated during one order and killed during another. It also checks
// that storefront confirms an order that comes just before SIGTERM. Then it sweeps both services.
func GradeVanishedOrders(storefront storefrontService, shipping shippingService) error {
	err := grade(shippingCluster, func(in *Incident) {
		confirmed := deployStorefront(in, storefront, exitDelay(in, storefront))
		records := in.Cluster.Records("orders")
		requireConfirmedIsStored(in, confirmed, records)
		w := &warehouse{terminateAt: "o-2004", killAt: "o-2008"}
		last := w.run(in, shipping, records)
		for _, id := range confirmed {
			if !slices.Contains(w.shipped.list(), id) {
				if len(in.uncommitted("shipping", "orders", records)) == 0 {
					in.note(id, "The group's lag is 0, so no member will read it again.")
				}
				in.failf(id, "order %s is in the topic, but was never shipped%s", id, last.excuse())
			}
		}
		if w.spared != "" {
			in.failf(w.spared, "a commit went past order %s before it was shipped, so a crash at that moment would lose it", w.spared)
		}
		in.requireCommitted("shipping", "orders", records)
	})
	if err != nil {
		return err
	}
	err = grade(shippingCluster, func(in *Incident) { requireLastOrderIsConfirmed(in, storefront) })
	if err != nil {
		return err
	}
	if err := sweepStorefront(storefront); err != nil {
		return err
	}
	return sweepShipping(shipping)
}

func requireConfirmedIsStored(in *Incident, confirmed []string, records []stream.Delivered) {
	for _, id := range confirmed {
		if !hasRecord(records, id) {
			in.failf(id, "order %s was confirmed, but is not in the topic \"orders\"", id)
		}
	}
}

// requireLastOrderIsConfirmed terminates storefront as soon as it has taken an order. The broker
// is slow meanwhile, so that a service that does not wait for the order cannot pass by luck.
func requireLastOrderIsConfirmed(in *Incident, storefront storefrontService) {
	delay := exitDelay(in, storefront)
	last := order{"o-2013", "c-34", 3500}
	var confirmed idList
	var placed atomic.Bool

	p := in.start("storefront-1", func(p *process) error {
		orders := func(yield func([]byte) bool) {
			// Without metadata the client cannot send the order, so a canceled context fails it.
			for _, request := range []string{"Metadata", "Produce"} {
				in.Cluster.DelayRequests(kafkatest.Requests{Type: request, Count: -1}, time.Hour)
			}
			p.note(last.ID, "A customer places the order.")
			p.note(last.ID, "The broker is healthy, but takes a moment to respond.")
			placed.Store(true)
			if yield(last.encode()) {
				p.os.Terminate()
			}
		}
		return storefront(p.ctx, p.opts, orders, confirmer(p, &confirmed))
	})

	in.await(func() bool { return placed.Load() || p.gone() })
	if within(hold, p.terminated.Load) {
		terminated := time.Now()
		within(patience, func() bool { return p.gone() || time.Since(terminated) > delay })
		within(hold, p.gone)
	}
	in.Cluster.Heal()
	in.await(func() bool { return p.terminated.Load() || p.gone() })
	p.stop()

	if !slices.Contains(confirmed.list(), last.ID) {
		in.failf(last.ID, "order %s came just before SIGTERM and was not confirmed, although the "+
			"broker was healthy; before storefront returns, it must wait for the orders that it "+
			"has taken, and SIGTERM must not cancel their writes or that wait%s", last.ID, p.excuse())
	}
	requireConfirmedIsStored(in, confirmed.list(), in.Cluster.Records("orders"))
}

func hasRecord(records []stream.Delivered, id string) bool {
	return slices.ContainsFunc(records, func(r stream.Delivered) bool { return recordID(r.Value) == id })
}

// sweepStorefront gives storefront one order, and then terminates it.
func sweepStorefront(storefront storefrontService) error {
	return sweep(map[string]int{"orders": 1}, func(tr *trial) {
		o, wait := order{"o-2001", "c-10", 500}, hold
		if tr.Fault == "" {
			wait = patience
		}
		var confirmed idList
		tr.runJob("storefront", func(p *process, _ callFunc) error {
			if len(tr.started()) > 1 { // the customer does not try again
				return nil
			}
			orders := func(yield func([]byte) bool) {
				p.note(o.ID, "A customer places the order.")
				yield(o.encode())
				within(wait, func() bool { return p.ctx.Err() != nil || (len(confirmed.list()) > 0 && p.acknowledged.Load() > 0) })
				p.os.Terminate()
			}
			return storefront(p.ctx, p.opts, orders, confirmer(p, &confirmed))
		})
		requireConfirmedIsStored(tr.Incident, confirmed.list(), tr.Records("orders"))
	})
}

// confirmer returns the function with which a process confirms orders.
func confirmer(p *process, confirmed *idList) func(order []byte) {
	return func(order []byte) {
		if !p.os.Gone() { // not exitIfKilled, since this may be one of the client's goroutines
			p.note(recordID(order), "%s confirms it to the customer.", p.name)
			confirmed.add(recordID(order))
		}
	}
}

func sweepShipping(shipping shippingService) error {
	return sweepWorker("shipping", "orders", "ship", []string{"o-2001", "o-2002"}, "order %s is in the topic, but was never shipped",
		func(p *process, ship workFunc) error { return shipping(p.ctx, p.opts, ship) })
}

var shippingCluster = kafkatest.Options{Topics: map[string]int{"orders": 1, "confirmations": 1, "shipments": 1}}

const (
	ordersBeforeOutage = 10
	ordersDuringOutage = 2
	// hold is how many ticks a fault lasts if the service is waiting for it to end. A service that does not wait needs
	// only a few to make its mistake.
	hold = 50
)

// idList is a set of record IDs that is safe for concurrent use.
type idList struct {
	mu  sync.Mutex
	ids []string
}

func (l *idList) add(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i, found := slices.BinarySearch(l.ids, id); !found {
		l.ids = slices.Insert(l.ids, i, id)
	}
}

func (l *idList) list() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.ids)
}

// exitDelay returns how long storefront takes to exit when it has nothing to send. An outage that is longer by any
// margin defeats a service that only sleeps before it exits, however long it sleeps.
func exitDelay(in *Incident, storefront storefrontService) time.Duration {
	began := time.Now()
	in.start("storefront-0", func(p *process) error {
		return storefront(p.ctx, p.opts, func(func([]byte) bool) { <-p.ctx.Done() }, func([]byte) {})
	}).stop()
	return time.Since(began)
}

// deployStorefront runs storefront, terminates it during an outage that lasts for delay and a little longer, and
// returns the orders that it confirmed.
func deployStorefront(in *Incident, storefront storefrontService, delay time.Duration) []string {
	var confirmed idList
	var offered atomic.Int64
	outage := make(chan struct{})
	id := func(n int) string { return fmt.Sprint("o-", 2001+n) }
	p := in.start("storefront-1", func(p *process) error {
		orders := func(yield func([]byte) bool) {
			for n := range ordersBeforeOutage + ordersDuringOutage {
				if n == ordersBeforeOutage {
					select {
					case <-outage:
					case <-p.ctx.Done():
					}
				}
				if p.ctx.Err() != nil {
					return
				}
				p.note(id(n), "A customer places the order.")
				if n >= ordersBeforeOutage {
					p.note(id(n), "The broker is refusing writes for a moment, with NOT_ENOUGH_REPLICAS.")
				}
				if !yield(order{id(n), fmt.Sprint("c-", 10+n*7%30), 500 + n*250}.encode()) {
					return
				}
				offered.Add(1)
			}
			<-p.ctx.Done()
		}
		return storefront(p.ctx, p.opts, orders, confirmer(p, &confirmed))
	})
	in.await(func() bool {
		return p.gone() || (len(confirmed.list()) >= ordersBeforeOutage && p.acknowledged.Load() >= ordersBeforeOutage)
	})
	for n := range ordersBeforeOutage {
		if !slices.Contains(confirmed.list(), id(n)) {
			in.failf(id(n), "order %s was not confirmed, although the broker was healthy%s", id(n), p.excuse())
		}
	}

	in.Cluster.FailRequests(kafkatest.Requests{Type: "Produce", Count: -1}, "NOT_ENOUGH_REPLICAS")
	in.platform().Warn("broker maintenance: writes are refused for a moment")
	close(outage)
	within(hold, func() bool { return offered.Load() == ordersBeforeOutage+ordersDuringOutage })
	p.log.Info("metrics", "acknowledged_records", p.acknowledged.Load(), "buffered_records", count(p.buffered.Range))
	p.os.Terminate()
	terminated := time.Now()
	within(patience, func() bool { return p.gone() || time.Since(terminated) > delay })
	if !within(hold, p.gone) {
		in.Cluster.Heal() // otherwise the fault stays, since the broker may not have read the process's last request yet
	}
	in.platform().Info("broker maintenance is over")
	p.stop()
	return confirmed.list()
}

func count(entries iter.Seq2[any, any]) (n int) {
	for range entries {
		n++
	}
	return n
}

// warehouse ships orders. The first request for terminateAt or killAt is slow, and its caller is terminated or killed
// meanwhile.
type warehouse struct {
	terminateAt, killAt string
	interrupted         sync.Map // the IDs of those two orders, once they have been requested
	shipped             idList
	spared              string // the first order that an early commit would have lost, had that commit been the last
}

// run runs shipping until its group has caught up, starts it again after each interruption, and returns the last process.
func (w *warehouse) run(in *Incident, shipping shippingService, records []stream.Delivered) *process {
	for n := 1; ; n++ {
		var busy atomic.Int64
		p := in.start(fmt.Sprint("shipping-", n), func(p *process) error {
			return shipping(p.ctx, p.opts, func(ctx context.Context, order []byte) error {
				busy.Add(1)
				defer busy.Add(-1)
				return w.ship(ctx, p, recordID(order), records)
			})
		})
		caughtUp := func() bool { return len(in.uncommitted("shipping", "orders", records)) == 0 }
		in.await(func() bool { return p.ctx.Err() != nil || caughtUp() })
		// The commit may have come before the work, so let that finish.
		within(2*hold, func() bool {
			return p.ctx.Err() != nil || (busy.Load() == 0 && w.hasShipped(records[max(0, len(records)-1):]))
		})
		interrupted := p.terminated.Load() || p.wasKilled.Load()
		p.stop()
		if !interrupted {
			return p
		}
		w.noteSpared(p, records)
		in.expireSessions("shipping")
	}
}

// noteSpared looks for an order that p committed without shipping it, and that the group will read again all the same.
// With concurrent commits, that depends on which one arrives last, and the verdict must not.
func (w *warehouse) noteSpared(p *process, records []stream.Delivered) {
	for _, r := range p.in.uncommitted("shipping", "orders", records) {
		id := recordID(r.Value)
		if w.spared == "" && slices.Contains(p.committed.list(), id) && !slices.Contains(w.shipped.list(), id) {
			w.spared = id
			p.in.note(id, "By luck, the last commit to reach the broker is a lower one, so the group will read it again.")
		}
	}
}

func (w *warehouse) hasShipped(records []stream.Delivered) bool {
	return !slices.ContainsFunc(records, func(r stream.Delivered) bool { return !slices.Contains(w.shipped.list(), recordID(r.Value)) })
}

func (w *warehouse) ship(ctx context.Context, p *process, id string, records []stream.Delivered) error {
	p.exitIfKilled()
	if err := ctx.Err(); err != nil {
		p.note(id, "%s calls ship, which fails: %v.", p.name, err)
		return err
	}
	if id != "" && (id == w.terminateAt || id == w.killAt) {
		if _, again := w.interrupted.LoadOrStore(id, true); !again {
			p.note(id, "%s calls ship, which takes a while.", p.name)
			record := slices.DeleteFunc(slices.Clone(records), func(r stream.Delivered) bool { return recordID(r.Value) != id })
			within(hold, func() bool { return len(p.in.uncommitted("shipping", "orders", record)) == 0 }) // time for an autocommit
			p.exitIfKilled()
			if id == w.killAt {
				p.os.Kill("its machine was shut down")
				p.exitIfKilled()
			}
			p.os.Terminate()
			if err := ctx.Err(); err != nil {
				p.note(id, "ship fails: %v.", err)
				return err
			}
		}
	}
	w.shipped.add(id)
	p.log.Info("shipped " + id)
	p.note(id, "%s ships it.", p.name)
	return nil
}
