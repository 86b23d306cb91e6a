// Package controllertest (public API) provides conformance tests for leader election policies and Raft voting rules, in
// the style of testing/fstest.
package controllertest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"logbook/engine/controller"
	"logbook/engine/replica"
)

// TestChoice checks a leader election policy against random partition histories with writes, broker restarts and
// unacknowledged log suffixes. The policy must
//
//   - never lose an acknowledged record,
//   - choose a reachable ISR member if there is one, and no leader otherwise, and
//   - be deterministic.
//
// As in Kafka, any ISR member may lead; it need not have the longest log.
func TestChoice(choose controller.Choice) error {
	for seed := uint64(1); seed <= 200; seed++ {
		l := newPartitionModel(seed)
		for range 60 {
			if err := l.step(choose); err != nil {
				return fmt.Errorf("election policy failed the random test with seed %d: %w", seed, err)
			}
		}
	}
	return nil
}

// partitionModel simulates a partition, with slices as logs.
type partitionModel struct {
	rng          *rand.Rand
	assignment   replica.Assignment
	logs         map[replica.BrokerID][]int // each replica's log; a record is represented by a unique number
	up           map[replica.BrokerID]bool
	acknowledged []int // the acknowledged prefix of the log
	written      int
}

func newPartitionModel(seed uint64) *partitionModel {
	l := &partitionModel{rng: rand.New(rand.NewPCG(seed, 7)), logs: map[replica.BrokerID][]int{}, up: map[replica.BrokerID]bool{}}
	for id := replica.BrokerID(1); id <= replica.BrokerID(3+seed%3); id++ {
		l.assignment.Replicas = append(l.assignment.Replicas, id)
		l.up[id] = true
	}
	l.assignment.ISR, l.assignment.Leader, l.assignment.LeaderEpoch = slices.Clone(l.assignment.Replicas), 1, 1
	return l
}

func (l *partitionModel) step(choose controller.Choice) error {
	id := l.assignment.Replicas[l.rng.IntN(len(l.assignment.Replicas))]
	switch l.rng.IntN(8) {
	case 0, 1, 2:
		l.write()
	case 3, 4:
		l.up[id] = false
	case 5:
		l.up[id] = true
	case 6:
		l.recover(id)
	}
	if !l.up[l.assignment.Leader] {
		return l.failover(choose)
	}
	return nil
}

// write appends to the leader, and to each in-sync follower that is up.
func (l *partitionModel) write() {
	if !l.up[l.assignment.Leader] {
		return
	}
	l.written++
	end := len(l.logs[l.assignment.Leader])
	all := true
	for _, id := range l.assignment.ISR {
		if l.up[id] && len(l.logs[id]) == end && l.rng.IntN(5) > 0 || id == l.assignment.Leader {
			l.logs[id] = append(l.logs[id], l.written)
		} else {
			all = false
		}
	}
	if all {
		// Acknowledging a record also acknowledges all earlier ones.
		l.acknowledged = slices.Clone(l.logs[l.assignment.Leader])
	}
}

// recover copies the leader's log to a replica and adds the replica to the ISR.
func (l *partitionModel) recover(id replica.BrokerID) {
	if l.up[id] && l.up[l.assignment.Leader] {
		l.logs[id] = slices.Clone(l.logs[l.assignment.Leader])
		if !slices.Contains(l.assignment.ISR, id) {
			l.assignment.ISR = append(l.assignment.ISR, id)
			slices.Sort(l.assignment.ISR)
		}
	}
}

func (l *partitionModel) failover(choose controller.Choice) error {
	var reports []controller.Report
	for _, id := range l.assignment.Replicas {
		if id == l.assignment.Leader {
			continue
		}
		r := controller.Report{Broker: id, LogEndOffset: int64(len(l.logs[id])), LastEpoch: l.assignment.LeaderEpoch}
		if !l.up[id] {
			r = controller.Report{Broker: id, Err: errors.New("broker is down")}
		}
		reports = append(reports, r)
	}
	asked := l.assignment.Clone()
	chosen := choose(asked, slices.Clone(reports))
	input := fmt.Sprintf("given reports %+v and ISR %v", reports, l.assignment.ISR)
	if again := choose(l.assignment.Clone(), slices.Clone(reports)); again != chosen {
		return fmt.Errorf("nondeterministic election policy: it chose broker %d, then broker %d when asked again with the same input (%s)", chosen, again, input)
	}
	want := controller.Longest(l.assignment.Clone(), slices.Clone(reports))
	i := slices.IndexFunc(reports, func(r controller.Report) bool { return r.Broker == chosen })
	switch {
	case chosen == replica.None && want == replica.None:
		return nil
	case chosen == replica.None:
		return fmt.Errorf("no replica leads after the election, although broker %d is in the ISR and reachable (%s)", want, input)
	case i < 0:
		return fmt.Errorf("invalid leader: the election chose broker %d, which is not one of the partition's followers (%s)", chosen, input)
	case reports[i].Err != nil:
		return fmt.Errorf("invalid leader: the election chose broker %d, which is unreachable (%s)", chosen, input)
	}
	if log := l.logs[chosen]; len(log) < len(l.acknowledged) || !slices.Equal(log[:len(l.acknowledged)], l.acknowledged) {
		return fmt.Errorf("acknowledged records are lost: the log of the new leader, broker %d, should start with records %v, but holds %v (%s)",
			chosen, l.acknowledged, log, input)
	}
	if !slices.Contains(l.assignment.ISR, chosen) {
		return fmt.Errorf("wrong leader: the election chose broker %d, which is not in the ISR (%s)", chosen, input)
	}
	l.assignment.Leader = chosen
	l.assignment.LeaderEpoch++
	l.assignment.ISR = slices.DeleteFunc(l.assignment.ISR, func(id replica.BrokerID) bool { return !l.up[id] })
	// Followers truncate to the new leader's log end.
	for _, id := range l.assignment.ISR {
		if n := len(l.logs[chosen]); len(l.logs[id]) > n {
			l.logs[id] = l.logs[id][:n]
		}
	}
	return nil
}
