package playground

import (
	"fmt"
	"slices"
	"strings"

	"logbook/engine/internal/teaching/animation"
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
		WriteTime:   100,
		Unsafe:      Rule{settings: topic.Settings{flushMessages: neverFlush}},
		Summary:     "This topic acknowledges before fsync, as Kafka does by default. Wiping disks is not allowed, and waiting is not a move.",
		Note:        "What is the difference between Kill and Power off?",
		goal:        func(w *write) bool { return w.Acknowledged && w.Acks == "all" && w.State == lost },
		explainMiss: (*Session).explainNoLoss,
		success:     "Replication replaces fsync only while replicas fail independently.",
	},
}

// After a challenge's last move, the cluster runs for at least settleTime before the challenge
// counts as missed, and for settleDeadline if it does not come to rest. The page must still be
// playing then; see Timeline.resume.
const (
	settleTime     = 2000
	settleDeadline = 10_500
)

// judgeChallenge returns the verdict on a challenge: solved as soon as a write meets the goal, or
// missed once the moves are used and their effects are over. Until then it returns nil.
func (s *Session) judgeChallenge() *animation.Verdict {
	if s.Scenario.goal == nil {
		return nil
	}

	var verdict animation.Verdict
	var isNew bool
	switch {
	case s.solvedIn > 0 || slices.ContainsFunc(s.writes, s.Scenario.goal):
		if isNew = s.solvedIn == 0; isNew {
			s.solvedIn = s.moves
		}
		verdict.Kind = "solved"
		verdict.Text = fmt.Sprintf("Solved in %d moves. %s", s.solvedIn, s.Scenario.success)
	case s.missed || s.now == maxDuration || s.moves >= s.Scenario.Moves && s.hasSettled():
		isNew = !s.missed
		s.missed = true
		verdict = animation.Verdict{Kind: "missed", Text: "Not solved. " + s.explainMisses()}
	default:
		return nil
	}

	if isNew {
		s.logEvent(verdict.Kind, "%s", verdict.Text)
	}
	return &verdict
}

func (s *Session) hasSettled() bool {
	last := s.actions[len(s.actions)-1]
	if last.verb != "wait" || s.now-last.at < settleTime {
		return false
	}

	isPending := func(w *write) bool { return w.State == pending }
	isAtRest := !s.stall.transient && s.controller.State != electing && !slices.ContainsFunc(s.writes, isPending)
	return isAtRest || s.now-last.at >= settleDeadline
}

// miss says why a write does not meet a challenge's goal.
type miss struct {
	outcome string // what became of the write
	advice  string // why; several writes may have the same
}

// explainMisses gives the outcome of every write, and each piece of advice once.
func (s *Session) explainMisses() string {
	if len(s.writes) == 0 {
		return "No record was produced, and that takes one of the moves."
	}

	var sentences []string
	for _, w := range s.writes {
		m := s.Scenario.explainMiss(s, w)
		sentences = append(sentences, m.outcome)
		if !slices.Contains(sentences, m.advice) {
			sentences = append(sentences, m.advice)
		}
	}
	return strings.Join(sentences, " ")
}

// describeResponse returns a sentence about a write that was not acknowledged.
func describeResponse(w *write) string {
	if w.Error == "" {
		return fmt.Sprintf("The producer still waits for a response to %s.", w.Value)
	}
	return fmt.Sprintf("The producer got %s for %s.", w.Error, w.Value)
}

func (s *Session) explainNoLoss(w *write) miss {
	const noPromise = "A record that was never acknowledged breaks no promise."
	switch {
	case w.Acks == "0":
		return miss{fmt.Sprintf("Record %s was sent with acks=0.", w.Value), noPromise}
	case !w.Acknowledged:
		return miss{describeResponse(w), noPromise}
	case w.State == lost:
		outcome := fmt.Sprintf("Record %s is lost, but it was sent with acks=%s.", w.Value, w.Acks)
		return miss{outcome, "This challenge needs acks=all."}
	}

	holders := s.holdersOf(w)
	outcome := fmt.Sprintf("Record %s survives on %s.", w.Value, listBrokers(holders))
	return miss{outcome, s.explainSurvival(w, holders)}
}

func (s *Session) explainSurvival(w *write, holders []int) string {
	hasItCached := func(id int) bool {
		b := s.brokers[id-1]
		return b.Down == killed && offsetOf(b.Log, w.Value) >= len(b.Log)-b.Unsynced
	}
	gotItAnyway := func(id int) bool { return slices.Contains(w.withheldFrom, id) }
	isFollower := func(id int) bool { return id != w.broker }

	switch {
	case slices.ContainsFunc(holders, hasItCached):
		return "Killing a process leaves its unsynced writes in the page cache."
	case slices.ContainsFunc(holders, gotItAnyway):
		return "Dropping or holding one message only delays a record: the follower fetches again."
	case w.Acks == "all":
		return "With acks=all, every in-sync replica has a record before it is acknowledged."
	case !s.isReachable(w.broker) && slices.ContainsFunc(holders, isFollower):
		return "The leader sent it to its followers at once, and a message that has left still arrives."
	}
	return "A record is lost only if no copy is left, or if a broker without it becomes leader."
}

func (s *Session) explainNoGhost(w *write) miss {
	switch {
	case w.Acks == "0":
		outcome := fmt.Sprintf("Record %s was sent with acks=0.", w.Value)
		return miss{outcome, "The producer expects no response, so it cannot see a failure. Use acks=all."}
	case w.Acknowledged:
		outcome := fmt.Sprintf("Record %s was acknowledged, so the producer saw no failure.", w.Value)
		if w.Acks == "1" {
			return miss{outcome, "With acks=1 the leader answers at once. Use acks=all, which keeps the producer waiting."}
		}
		if w.metFault {
			return miss{outcome, "The fault came in time, but the leader carried on. It must keep the leader from answering."}
		}
		return miss{outcome, "The fault must come while the producer is still waiting."}
	case w.Error == "":
		return miss{describeResponse(w), "It must see a failure."}
	}
	outcome := fmt.Sprintf("The producer got %s, but %s was never committed.", w.Error, w.Value)
	return miss{outcome, "The leader must store the record, and send it on before the fault."}
}
