package playground

import (
	"errors"
	"fmt"
	"slices"

	"logbook/engine/internal/teaching/animation"
	"logbook/engine/internal/teaching/simclient"
	"logbook/engine/lab/stage"
)

const (
	ordersTopic   = "orders"
	billingGroup  = "billing"
	consumerCount = 2
)

// app is the application of an application incident: a producer of orders, and a group of consumers that bills them.
type app struct {
	s        *Session
	producer *simclient.Producer
	group    *simclient.Group
	events   []simclient.Event // reported by the clients since the last sample

	orders    []animation.Write
	logs      [][]*entry // by partition and offset, up to the high watermark
	committed []int      // by partition; the last known offsets, while the group has no coordinator
	billed    [consumerCount][]animation.Work
	problems  map[string][]string // the orders that have been reported with each problem
}

// entry is a record in a partition of the orders topic.
type entry struct {
	animation.Entry
	overran bool // it was in a batch that took longer than the poll interval
}

// newApp creates the clients as an exported test does, and converts them to the types that can be observed.
func newApp(s *Session) *app {
	a := &app{
		s:        s,
		producer: (*simclient.Producer)(s.stage.NewProducer(s.rule.producer)),
		group:    (*simclient.Group)(s.stage.NewGroup(billingGroup, ordersTopic, s.rule.group)),
		logs:     make([][]*entry, s.Scenario.partitions), committed: make([]int, s.Scenario.partitions), problems: map[string][]string{},
	}
	collect := func(e simclient.Event) { a.events = append(a.events, e) }
	a.producer.Observe(collect)
	a.group.Observe(collect)
	return a
}

func ordersPartition(id int) stage.Partition { return stage.Partition{Topic: ordersTopic, ID: id} }

func isAppVerb(verb string) bool {
	return slices.Contains([]string{"order", "lose-ack", "crash", "launch", "await-work"}, verb)
}

func (a *app) checkAllowed(move action) error {
	switch {
	case move.verb == "produce" || move.verb == "set" || move.verb == "wipe" || move.to != 0:
		return fmt.Errorf("%q is not a move in an application incident; use a sandbox", move.verb)
	case move.verb == "order" && len(a.orders) == len(valueNames):
		return fmt.Errorf("a run is limited to %d orders; rewind or reset it", len(valueNames))
	case move.verb == "order" && move.n >= len(a.logs):
		return fmt.Errorf("there is no partition %d; the topic has %d", move.n, len(a.logs))
	case move.verb == "lose-ack" && a.producer.DropsNextAck():
		return errors.New("the next acknowledgment will already be lost; send an order")
	case move.verb == "crash" && !a.group.Status(move.n).Running():
		return fmt.Errorf("consumer %d is not running", move.n)
	case move.verb == "launch" && a.group.Status(move.n).Running():
		return fmt.Errorf("consumer %d is already running", move.n)
	}
	return nil
}

// apply makes a move, and returns it with the partition of an order filled in.
func (a *app) apply(move action) action {
	switch move.verb {
	case "order":
		if move.n == inTurn {
			move.n = len(a.orders) % len(a.logs)
		}
		value := string(valueNames[len(a.orders)])
		a.orders = append(a.orders, animation.Write{Value: value, Acks: "all", State: pending})
		a.s.logEvent("write", "The shop places order %s, for partition %d", value, move.n)
		a.producer.Send(ordersPartition(move.n), value)
	case "lose-ack":
		a.s.logEvent("fault", "The network will lose the next acknowledgment")
		a.producer.DropNextAck()
	case "crash":
		a.s.logEvent("fault", "Consumer %d crashes", move.n)
		a.group.Kill(move.n)
	case "launch":
		a.s.logEvent("repair", "Consumer %d starts", move.n)
		a.group.Start(move.n)
	}
	return move
}

// sample fills in the application's part of a frame, and logs what has happened since the last one.
func (a *app) sample(frame *animation.Frame) {
	view := &animation.App{Coordinator: int(a.group.Coordinator()), LosingAck: a.producer.DropsNextAck()}
	var stalled stall
	for id := range a.logs {
		leader := a.s.stage.Leader(ordersPartition(id))
		a.sampleLog(id, leader)
		view.Partitions = append(view.Partitions, animation.Partition{Leader: int(leader), Owner: a.owner(id)})
		if stalled.Text == "" {
			stalled = a.findStall(id, leader)
		}
	}
	for _, e := range a.events {
		a.narrate(e)
	}
	a.events = nil
	a.judge()
	for id, log := range a.logs {
		p := &view.Partitions[id]
		p.Committed, p.Lag, p.Log = a.committed[id], max(0, len(log)-a.committed[id]), make([]animation.Entry, len(log))
		for offset, e := range log {
			p.Log[offset] = e.Entry
		}
	}
	for i, billed := range a.billed {
		status := a.group.Status(i + 1)
		c := animation.Consumer{State: string(status.State), Partitions: []int{}, Batch: valuesOf(status.Batch), Processed: append([]animation.Work{}, billed...)}
		for _, p := range status.Partitions {
			c.Partitions = append(c.Partitions, p.ID)
		}
		view.Consumers = append(view.Consumers, c)
	}
	frame.App, frame.Writes, frame.Stall = view, slices.Clone(a.orders), a.s.trackStall(stalled)
}

// sampleLog reads a partition's new records and its committed offset. The log only grows, because none of the allowed
// moves can lose a committed record.
func (a *app) sampleLog(id int, leader stage.BrokerID) {
	p := ordersPartition(id)
	if offset, ok := a.group.Committed(p); ok {
		a.committed[id] = int(offset)
	}
	if leader == 0 {
		return
	}
	if look, err := a.s.stage.Service(leader).PartitionState(p); err == nil && int(look.HighWatermark) > len(a.logs[id]) {
		for _, value := range a.s.stage.Held(leader, p)[len(a.logs[id]):look.HighWatermark] {
			a.logs[id] = append(a.logs[id], &entry{Value: value})
		}
	}
}

// extendLog adds fetched records that no sample has seen, because their leader failed first.
func (a *app) extendLog(records []simclient.Record) {
	for _, r := range records {
		if log := &a.logs[r.Partition.ID]; int(r.Offset) == len(*log) {
			*log = append(*log, &entry{Value: r.Value})
		}
	}
}

func (a *app) entryOf(r simclient.Record) *entry { return a.logs[r.Partition.ID][r.Offset] }

func (a *app) findStall(id int, leader stage.BrokerID) stall {
	const required = 2 // the default min.insync.replicas, which no move changes
	var isr []int
	if leader != 0 {
		isr = toInts(a.s.stage.ISR(ordersPartition(id)))
	}
	found := a.s.findStall(ordersPartition(id), int(leader), isr, required)
	if found.Text != "" && len(a.logs) > 1 {
		found.Text = fmt.Sprintf("Partition %d: %s", id, found.Text)
	}
	return found
}

// owner returns the consumer that has a partition in the newest generation, or 0.
func (a *app) owner(id int) (owner int) {
	newest := int32(-1)
	for n := 1; n <= consumerCount; n++ {
		if status := a.group.Status(n); status.Generation > newest && slices.Contains(status.Partitions, ordersPartition(id)) {
			owner, newest = n, status.Generation
		}
	}
	return owner
}

func valuesOf(records []simclient.Record) []string {
	values := make([]string, len(records))
	for i, r := range records {
		values[i] = r.Value
	}
	return values
}
