package playground

import (
	"fmt"
	"slices"

	"logbook/engine/internal/animation"
	"logbook/engine/topic"
)

var challenges = []*Scenario{
	{
		Name: "lose-acks-1", Group: "Challenges", Title: "Lose an acknowledged record in two moves", brokers: 3, replicas: 3, Moves: 2,
		Summary:     "Have a record acknowledged, and then lose it. Any acks setting is allowed, and waiting is not a move.",
		Note:        "An isolated leader does not notice at once.",
		goal:        func(w *write) bool { return w.Acknowledged && w.State == lost },
		explainMiss: (*Session).explainNoLoss,
		success:     "acks=1 promises one copy, on a broker that may be about to lose its leadership.",
	},
	{
		Name: "ghost-write", Group: "Challenges", Title: "Commit a failed write in two moves", brokers: 3, replicas: 3, Moves: 2,
		Summary:     "The producer must see a failure, and the record must be committed anyway. Waiting is not a move.",
		Note:        "Messages that have left a broker still arrive after it dies.",
		goal:        func(w *write) bool { return w.failed && w.State == committed },
		explainMiss: (*Session).explainNoGhost,
		success:     "A failed request may have succeeded, which is why retries need an idempotent producer.",
	},
	{
		Name: "lose-acks-all", Group: "Challenges", Title: "Lose an acks=all record in four moves", brokers: 3, replicas: 3, Moves: 4,
		Unsafe:      Rule{settings: topic.Settings{flushMessages: neverFlush}},
		Summary:     "This topic acknowledges before fsync, as Kafka does by default. Wiping disks is not allowed, and waiting is not a move.",
		Note:        "What is the difference between Kill and Power off?",
		goal:        func(w *write) bool { return w.Acknowledged && w.Acks == "all" && w.State == lost },
		explainMiss: (*Session).explainNoLoss,
		success:     "Replication replaces fsync only while replicas fail independently.",
	},
}

// settleTime is how many milliseconds the cluster runs after a challenge's last move before it can count as missed.
const settleTime = 2000

// judgeChallenge gives the verdict on a challenge: solved as soon as a write meets the goal, or missed once the moves
// are used and their effects are over.
func (s *Session) judgeChallenge() {
	switch goal := s.Scenario.goal; {
	case goal == nil || s.solved:
	case slices.ContainsFunc(s.writes, goal):
		s.solved = true
		s.logEvent("solved", "Solved in %d moves. %s", s.moves, s.Scenario.success)
	case !s.missed && s.moves >= s.Scenario.Moves && s.hasSettled():
		s.missed = true
		reason := "No record was produced, and that takes one of the moves."
		if len(s.writes) > 0 {
			reason = s.Scenario.explainMiss(s, s.writes[len(s.writes)-1])
		}
		s.logEvent("missed", "Not solved. %s", reason)
	}
}

func (s *Session) hasSettled() bool {
	last := s.actions[len(s.actions)-1]
	return last.verb == "wait" && s.now-last.at >= settleTime && !s.stall.transient && s.controller.State != electing &&
		!slices.ContainsFunc(s.writes, func(w *write) bool { return w.State == pending })
}

func (s *Session) explainNoLoss(w *write) string {
	var holders []int
	for i, b := range s.brokers {
		if offsetOf(b.Log, w.Value) >= 0 {
			holders = append(holders, i+1)
		}
	}
	switch {
	case w.Acks == "0":
		return fmt.Sprintf("Record %s was sent with acks=0, so it was never acknowledged.", w.Value)
	case !w.Acknowledged:
		return fmt.Sprintf("The producer got %s for %s, so the record was never acknowledged and no promise was broken.", w.Error, w.Value)
	case w.State == lost:
		return fmt.Sprintf("Record %s is lost, but it was sent with acks=%s. This challenge needs acks=all.", w.Value, w.Acks)
	}
	reason := "It is lost only if no copy is left, or if a broker without it becomes leader."
	switch {
	case slices.ContainsFunc(s.brokers, func(b animation.Broker) bool { return b.Down == killed && b.Unsynced > 0 }):
		reason = "Killing a process leaves its unsynced writes in the page cache."
	case w.Acks == "all":
		reason = "With acks=all, every in-sync replica had it before it was acknowledged."
	case slices.ContainsFunc(holders, func(id int) bool { return id != w.broker }):
		reason = "The leader sent it to its followers at once, and a message that has left still arrives."
	}
	return fmt.Sprintf("Record %s survives on %s. %s", w.Value, listBrokers(holders), reason)
}

func (s *Session) explainNoGhost(w *write) string {
	switch {
	case w.Acks == "0":
		return fmt.Sprintf("With acks=0 the producer expects no response for %s, so it cannot see a failure.", w.Value)
	case w.Acknowledged:
		return fmt.Sprintf("Record %s was acknowledged, so the producer saw no failure. The fault must come while the producer is still waiting.", w.Value)
	}
	return fmt.Sprintf("The producer got %s, but %s was never committed. The record must leave the leader before the fault.", w.Error, w.Value)
}
