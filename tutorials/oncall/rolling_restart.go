package oncall

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
	"logbook/engine/replica"
	"logbook/engine/server"
)

// The code of lesson 31.
type (
	provisionFunc = func(ctx context.Context, admin *kadm.Client) error
	intakeService = func(ctx context.Context, opts []kgo.Opt, orders iter.Seq2[string, []byte], reply func(customer string, err error)) error
)

// RollingRestart replays the incident of lesson 31. provision creates the topic "orders" on five brokers, and intake
// writes to it while they are restarted in turn. The restart is paused while broker 4 is down.
func RollingRestart(provision provisionFunc, intake intakeService) *Incident {
	return replay(fiveBrokers, func(in *Incident) {
		s := openShop(in, provision, intake)
		// The last broker leads nothing. A new leader whose ISR is too small could not tell the reader its high watermark.
		const last = 4
		for _, id := range []int{1, 2, last} {
			s.stopBroker(id)
			s.orderFromEachPartition()
			if id != last {
				s.startBroker(id)
			}
		}
		in.platform().Warn("rolling restart paused by the operator")
	})
}

// GradeRollingRestart checks that every order is confirmed while any one broker is down, and that none is confirmed
// unless two brokers have it.
func GradeRollingRestart(provision provisionFunc, intake intakeService) error {
	return grade(fiveBrokers, func(in *Incident) {
		s := openShop(in, provision, intake)
		for id := fiveBrokers.Brokers; id >= 1; id-- {
			if !slices.ContainsFunc(s.partitions(), func(a replica.Assignment) bool { return slices.Contains(a.Replicas, replica.BrokerID(id)) }) {
				continue
			}
			s.stopBroker(id)
			for _, o := range s.orderFromEachPartition() {
				s.requireConfirmed(o, fmt.Sprintf("while broker %d was restarting", id))
			}
			s.startBroker(id)
		}

		in.Cluster.FailRequests(kafkatest.Requests{Type: "Produce", Topic: "orders"}, "TOPIC_AUTHORIZATION_FAILED")
		refused := s.place(0, "The broker will refuse the next Produce request with TOPIC_AUTHORIZATION_FAILED.")
		in.await(func() bool { return in.Cluster.PendingFaults() == 0 })
		s.awaitReply(refused)
		in.Cluster.Heal()
		s.requireStored()
		s.requireTwoCopies()
	})
}

// fiveBrokers has long timeouts, so that a busy machine changes no ISR. They cost no time, because brokers stop cleanly.
var fiveBrokers = kafkatest.Options{Brokers: 5, NoAutoCreate: true, Configure: func(_ int, c *server.Config) {
	c.FailAfter, c.LagTimeout = 31, 30*time.Second
}}

// shop runs intake, and plays its customers.
type shop struct {
	in     *Incident
	intake *process
	queue  chan *purchase

	mu        sync.Mutex
	purchases []*purchase
}

type purchase struct {
	id, customer string
	answered     bool
	err          error
	partition    int // where the client stored it, or -1
}

func openShop(in *Incident, provision provisionFunc, intake intakeService) *shop {
	s := &shop{in: in, queue: make(chan *purchase, 1)}
	setup := in.start("provision", func(p *process) error {
		admin, err := kadm.NewOptClient(p.opts...)
		if err != nil {
			return err
		}
		defer admin.Close()
		return provision(p.ctx, admin)
	})
	if !in.await(setup.gone) {
		in.failf("", "provision hangs")
	}
	if !in.await(func() bool { return len(s.partitions()) > 0 }) {
		in.failf("", `provision returned no error, but the topic "orders" does not exist`)
	}
	s.settle()
	s.intake = in.start("intake-1", func(p *process) error {
		orders := func(yield func(string, []byte) bool) {
			for {
				select {
				case o := <-s.queue:
					if !yield(o.customer, order{o.id, o.customer, 1999}.encode()) {
						return
					}
				case <-p.ctx.Done():
					return
				}
			}
		}
		return intake(p.ctx, slices.Clip(append(p.opts, kgo.WithHooks(s))), orders, func(customer string, err error) { s.reply(p, customer, err) })
	})
	for _, o := range s.orderFromEachPartition() {
		s.requireConfirmed(o, "although all brokers were up")
	}
	return s
}

func (s *shop) OnProduceRecordUnbuffered(r *kgo.Record, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.purchases {
		if err == nil && o.id == recordID(r.Value) {
			o.partition = int(r.Partition)
		}
	}
}

func (s *shop) reply(p *process, customer string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.purchases, func(o *purchase) bool { return o.customer == customer && !o.answered })
	if i < 0 {
		return
	}
	o := s.purchases[i]
	o.answered, o.err = true, err
	if err != nil {
		p.log.Error("order failed", "order", o.id, "err", err)
		p.note(o.id, "%s shows the customer an error.", p.name)
	} else {
		p.log.Info("order confirmed", "order", o.id)
		p.note(o.id, "%s confirms the order to the customer.", p.name)
	}
}

// status returns a copy of a purchase.
func (s *shop) status(o *purchase) purchase {
	s.mu.Lock()
	defer s.mu.Unlock()
	return *o
}

// place hands intake an order of a new customer, whose key belongs to the given partition.
func (s *shop) place(partition int, circumstance string) *purchase {
	partitions := s.partitions()
	s.mu.Lock()
	n := len(s.purchases)
	o := &purchase{id: fmt.Sprint("o-", 3001+n), customer: keysOfPartition("c-", partition, len(partitions), n+1)[n], partition: -1}
	s.purchases = append(s.purchases, o)
	s.mu.Unlock()
	a := partitions[partition]
	s.in.note(o.id, "Its key belongs to orders/%d, which has replicas %v and ISR %v.", partition, a.Replicas, slices.Sorted(slices.Values(a.ISR)))
	if circumstance != "" {
		s.in.note(o.id, "%s", circumstance)
	}
	select {
	case s.queue <- o:
	default:
		s.in.failf("", "%s does not take orders%s", s.intake.name, s.intake.excuse())
	}
	return o
}

func (s *shop) awaitReply(o *purchase) bool {
	return s.in.await(func() bool { return s.status(o).answered || s.intake.gone() })
}

// orderFromEachPartition places an order in each of the first partitions, and stops at one that gets no reply.
func (s *shop) orderFromEachPartition() (placed []*purchase) {
	for partition := range min(len(s.partitions()), fiveBrokers.Brokers) {
		o := s.place(partition, "")
		placed = append(placed, o)
		s.awaitReply(o)
		if !s.status(o).answered {
			break
		}
	}
	return placed
}

func (s *shop) requireConfirmed(o *purchase, when string) {
	switch o := s.status(o); {
	case !o.answered:
		s.in.note(o.id, "The customer is still waiting.")
		s.in.failf(o.id, "order %s got no reply %s%s", o.id, when, s.intake.excuse())
	case o.err != nil:
		s.in.failf(o.id, "order %s failed %s", o.id, when)
	}
}

// requireStored ends the script if a confirmed order is missing from the topic.
func (s *shop) requireStored() {
	stored := map[string]bool{}
	for _, r := range s.in.Cluster.Records("orders") {
		stored[recordID(r.Value)] = true
	}
	for _, o := range s.purchases { // only the script's goroutine appends to the list
		if o := s.status(o); o.answered && o.err == nil && !stored[o.id] {
			s.in.failf(o.id, "order %s was confirmed, but it is not in the topic", o.id)
		}
	}
}

// requireTwoCopies leaves the leader of partition 0 without followers, and ends the script if an order is confirmed.
func (s *shop) requireTwoCopies() {
	a := s.partitions()[0]
	followers := slices.DeleteFunc(slices.Clone(a.Replicas), func(id replica.BrokerID) bool { return id == a.Leader })
	stopped := min(len(followers), 2) // the controller needs the other three
	for _, id := range followers[:stopped] {
		s.stopBroker(int(id))
	}
	for _, id := range followers[stopped:] {
		s.in.Cluster.Cut(int(a.Leader), int(id))
	}
	s.in.Cluster.DelayRequests(kafkatest.Requests{Type: "Produce", Topic: "orders"}, 0) // shows when the request has arrived
	placed := s.place(0, "During the next restart, more goes wrong: the leader can reach none of its followers.")
	s.in.await(func() bool { return s.in.Cluster.PendingFaults() == 0 || s.status(placed).answered })
	within(patience/4, func() bool { return s.status(placed).answered }) // a correct service may keep the customer waiting
	o := s.status(placed)
	if !o.answered || o.err != nil {
		return
	}
	if o.partition > 0 && len(s.partitions()[o.partition].ISR) > 1 { // the service chose another partition
		return
	}
	s.in.note(o.id, "No follower has it, so it is lost if the leader's disk fails now.")
	s.in.failf(o.id, "order %s was confirmed although at most one broker had it", o.id)
}

func (s *shop) stopBroker(id int) {
	s.in.platform().Info(fmt.Sprint("stopping broker ", id))
	s.in.Cluster.Stop(id)
	s.settle()
}

func (s *shop) startBroker(id int) {
	s.in.Cluster.Restart(id)
	s.settle()
	s.in.platform().Info(fmt.Sprintf("broker %d is back and in sync", id))
}

// partitions returns the assignments of the topic "orders", as the first running broker that knows it has them.
func (s *shop) partitions() []replica.Assignment {
	for id := 1; id <= fiveBrokers.Brokers; id++ {
		if b := s.in.Cluster.Server(id); b != nil {
			if t := b.Service().Image().Topic("orders"); t != nil {
				return t.Partitions
			}
		}
	}
	return nil
}

// settle waits until all running brokers have a controller, and agree that each ISR consists of the running replicas.
func (s *shop) settle() {
	down := func(id replica.BrokerID) bool { return s.in.Cluster.Server(int(id)) == nil }
	unsettled := func(a replica.Assignment) bool {
		running := slices.DeleteFunc(slices.Clone(a.Replicas), down)
		return len(running) > 0 && (!slices.Contains(running, a.Leader) || len(a.ISR) != len(running) || slices.ContainsFunc(a.ISR, down))
	}
	settled := within(5*patience, func() bool {
		for id := 1; id <= fiveBrokers.Brokers; id++ {
			b := s.in.Cluster.Server(id)
			if b == nil {
				continue
			}
			svc := b.Service()
			t, controller := svc.Image().Topic("orders"), svc.ControllerID()
			if t == nil || controller == replica.None || down(controller) || svc.ControllerProblem() != "" || slices.ContainsFunc(t.Partitions, unsettled) {
				return false
			}
		}
		return true
	})
	if !settled {
		s.in.check(fmt.Errorf("the replicas are not in sync: %v", s.partitions()))
	}
}
