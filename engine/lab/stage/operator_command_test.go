package stage

import (
	"fmt"
	"slices"
	"time"

	"logbook/engine/controller"
)

type action func(d *drill, done func(error))

// A command is something that an operator may try during an incident.
type command struct {
	name        string
	run         action
	acceptsLoss bool
	reads       bool // it reads the whole log
	stops       []BrokerID
	keeps       []BrokerID // the replicas that remain after a move that copies nothing
}

func (c command) String() string { return c.name }

func (in incident) commands() (all []command) {
	const minISR, unclean = "min.insync.replicas", "unclean.leader.election.enable"
	ids := layouts[in.layout]
	add := func(name string, run action) { all = append(all, command{name: name, run: run}) }

	add("cancel", move())
	add("move-away", move(spareBroker))
	for _, id := range ids {
		if len(ids) > 1 {
			name := fmt.Sprint("shrink-to@", id)
			all = append(all, command{name: name, run: move(id), keeps: []BrokerID{id}})
		}
	}
	if in.layout == "moving" {
		return all
	}

	add("failover", failover)
	add("preferred", elect(false))
	add("grow", move(append(slices.Clone(ids), spareBroker)...))
	add("move-and-cancel", both(move(spareBroker), move()))
	add("add-partition", alter(controller.TopicChange{Partitions: 2}))
	add("remove-each-broker", removeBrokers)
	add("min-isr=1", set(minISR, new("1")))
	add("min-isr=3", set(minISR, new("3")))
	all = append(all, command{name: "cluster-min-isr=1", run: restartWithMinISR1, stops: ids})
	if in.kind == "flush" {
		add("unset-flush", set("flush.ms", nil))
	} else {
		add("set-flush", set("flush.ms", new("600000")))
	}

	all = append(all, command{name: "unclean-election", run: elect(true), acceptsLoss: true})
	if in.kind == "unclean" {
		add("unset-unclean", set(unclean, nil))
	} else {
		run := set(unclean, new("true"))
		all = append(all, command{name: "set-unclean", run: run, acceptsLoss: true})
	}

	for _, id := range ids {
		at := fmt.Sprint("@", id)
		others := without(ids, id)
		add("drain"+at, move(append(slices.Clone(others), spareBroker)...))
		if len(others) > 1 {
			add("drop"+at, move(others...))
		}
		if id != ids[0] {
			add("rebalance"+at, both(move(append([]BrokerID{id}, others...)...), elect(false)))
		}
		if id != in.late || in.cut {
			all = append(all, command{name: "recover" + at, run: recoverOn(id), reads: true})
			all = append(all, command{name: "catch-up" + at, run: catchUpOn(id), reads: true})
			all = append(all, command{name: "stop" + at, run: shutDown(id), stops: []BrokerID{id}})
		}
	}
	return all
}

func move(to ...BrokerID) action {
	return func(d *drill, done func(error)) { d.admin().Reassign(drillPartition, to, done) }
}

func failover(d *drill, done func(error)) { d.admin().Elect(drillPartition, done) }

func elect(unclean bool) action {
	return func(d *drill, done func(error)) { d.admin().ElectLeader(drillPartition, unclean, done) }
}

func alter(change controller.TopicChange) action {
	change.Name = drillPartition.Topic
	return func(d *drill, done func(error)) { d.admin().ChangeTopic(change, done) }
}

func set(name string, value *string) action {
	return alter(controller.TopicChange{Settings: map[string]*string{name: value}})
}

func recoverOn(id BrokerID) action {
	return func(d *drill, done func(error)) { d.Service(id).Recover(drillPartition, done) }
}

func catchUpOn(id BrokerID) action {
	return func(d *drill, done func(error)) { d.Service(id).CatchUp(drillPartition, done) }
}

func shutDown(id BrokerID) action {
	return func(d *drill, done func(error)) {
		d.shutDown(id)
		done(nil)
	}
}

func removeBrokers(d *drill, done func(error)) {
	for _, id := range d.assignment().Replicas {
		d.admin().ChangeMember(controller.MemberChange{Broker: id, Kind: controller.RemoveBroker}, done)
	}
}

func restartWithMinISR1(d *drill, done func(error)) {
	d.opt.MinInSync = 1
	for _, b := range slices.Backward(d.brokers) {
		if b.up {
			d.shutDown(b.id)
			d.Start(b.id)
			d.Advance(time.Second / 2)
		}
	}
	done(nil)
}

// both reports the result of the first action, which has changed the state even if the second one
// is refused.
func both(first, second action) action {
	return func(d *drill, done func(error)) {
		err := d.call(first)
		if err == nil {
			_ = d.call(second)
		}
		done(err)
	}
}
