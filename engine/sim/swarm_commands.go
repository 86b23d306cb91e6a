package sim

import (
	"slices"

	"logbook/engine/controller"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// swarmCommands holds what an operator may try, by the name of the step. Step.A receives the
// command, Step.B is the broker that it is about, and Step.N is the partition.
var swarmCommands = map[string]struct {
	run func(operator)
	// weakens marks a command that asks for less durability, so that a later fault may lose records.
	weakens bool
}{
	"recover once":    {run: func(o operator) { o.at.Recover(o.p, o.done) }},
	"catch up":        {run: func(o operator) { o.at.CatchUp(o.p, o.done) }},
	"failover":        {run: func(o operator) { o.at.Elect(o.p, o.done) }},
	"elect preferred": {run: func(o operator) { o.at.ElectLeader(o.p, false, o.done) }},
	"force election":  {run: func(o operator) { o.swarm.elections.force(o.at, o.p) }},
	"remove broker":   {run: operator.removeBroker},

	"cancel move":   {run: func(o operator) { o.move(0) }},
	"keep one":      {run: func(o operator) { o.move(1) }, weakens: true},
	"keep two":      {run: func(o operator) { o.move(2) }},
	"keep all":      {run: func(o operator) { o.move(swarmReplicas) }},
	"min isr one":   {run: func(o operator) { o.set(minISRSetting, new("1")) }, weakens: true},
	"min isr two":   {run: func(o operator) { o.set(minISRSetting, new("2")) }},
	"min isr all":   {run: func(o operator) { o.set(minISRSetting, new("3")) }},
	"set flush":     {run: func(o operator) { o.set("flush.ms", new("5000")) }, weakens: true},
	"unset flush":   {run: func(o operator) { o.set("flush.ms", nil) }},
	"set unclean":   {run: operator.allowUnclean},
	"unset unclean": {run: func(o operator) { o.set(uncleanSetting, nil) }},
}

const (
	minISRSetting  = "min.insync.replicas"
	uncleanSetting = "unclean.leader.election.enable"
)

// operator issues one command, and does not retry it.
type operator struct {
	swarm *swarm
	step  Step
	at    *service.Service
	p     topic.Partition
}

func (s *swarm) runCommand(step Step) {
	command, ok := swarmCommands[step.What]
	if !ok {
		return
	}

	b := s.w.brokers[step.A-1]
	b.afterFunc(0, func() {
		s.exercised[randomCommands] = true
		command.run(operator{s, step, b.service, topic.Partition{Topic: swarmTopic, ID: step.N}})
	})
}

func (o operator) done(err error) { o.swarm.w.tracef("%s on %s returns %v", o.step.what(), o.p, err) }

// move reassigns the partition to n brokers, starting with Step.B.
func (o operator) move(n int) {
	var to []service.BrokerID
	for i := range n {
		to = append(to, service.BrokerID((o.step.B-1+i)%swarmReplicas+1))
	}
	o.at.Reassign(o.p, to, o.done)
}

func (o operator) set(name string, value *string) {
	change := controller.TopicChange{Name: swarmTopic, Settings: map[string]*string{name: value}}
	o.at.ChangeTopic(change, o.done)
}

func (o operator) allowUnclean() {
	o.swarm.elections.allowed = true
	o.set(uncleanSetting, new("true"))
}

// removeBroker tries to remove a broker that has replicas, which the controller must refuse.
func (o operator) removeBroker() {
	id := service.BrokerID(o.step.B)
	a, _ := o.at.Image().Assignment(topic.Partition{Topic: coordinator.GroupsTopic})
	if slices.Contains(a.Replicas, id) {
		o.at.ChangeMember(controller.MemberChange{Broker: id, Kind: controller.RemoveBroker}, o.done)
	}
}

// restoreReplicas gives each partition all its replicas back, for the final checks.
func (s *swarm) restoreReplicas() {
	b := s.w.brokers[0]
	if !s.exercised[randomCommands] || len(s.adminJobs) > 0 || !b.up {
		return
	}

	for p, a := range s.newestImage().Assignments() {
		if p.Topic == swarmTopic && a.ReplicationFactor() < swarmReplicas {
			b.service.Reassign(p, []service.BrokerID{1, 2, 3}, func(error) {})
		}
	}
}
