package playground

import (
	"fmt"
	"slices"

	"logbook/engine/internal/teaching/animation"
)

// violation is a guarantee that the run broke.
type violation struct {
	text     string
	hasEnded bool
	// revise updates the other fields, so that they stay true. It may be nil.
	revise func(*violation)
}

func (v *violation) verdict() *animation.Verdict {
	if v.hasEnded {
		return &animation.Verdict{Kind: "past", Text: v.text}
	}
	return &animation.Verdict{Kind: "violation", Text: v.text}
}

func (s *Session) addViolation(text string, revise func(*violation)) {
	s.violations = append(s.violations, &violation{text: text, revise: revise})
	s.logEvent("violation", "%s", text)
}

// Violations returns the explanation of each guarantee that the run broke, as it is true now.
func (s *Session) Violations() (texts []string) {
	for _, v := range s.violations {
		texts = append(texts, v.text)
	}
	return texts
}

// sampleVerdict returns the verdict on a challenge, or else the newest violation that lasts, or
// else the newest one. It returns nil if there is none of these.
func (s *Session) sampleVerdict() *animation.Verdict {
	for _, v := range s.violations {
		if !v.hasEnded && v.revise != nil {
			v.revise(v)
		}
	}

	if verdict := s.judgeChallenge(); verdict != nil {
		return verdict
	}
	for _, v := range slices.Backward(s.violations) {
		if !v.hasEnded {
			return v.verdict()
		}
	}
	if len(s.violations) == 0 {
		return nil
	}
	return s.violations[len(s.violations)-1].verdict()
}

// reportLoss adds the violation of a write that has just been lost.
func (s *Session) reportLoss(w *write) {
	byElection := s.hasLeader()
	s.addViolation(s.explainLoss(w, byElection), func(v *violation) {
		switch holders := s.holdersOf(w); {
		case w.State != lost:
			v.hasEnded = true
			v.text = fmt.Sprintf("Record %s was lost, and came back when broker %d, which still had it, "+
				"became leader.", w.Value, s.leader)
		case byElection:
		case holders == nil:
			v.text = s.explainLoss(w, false)
		case s.hasLeader():
			byElection = true
			v.text = s.explainLoss(w, true)
		default:
			v.text = fmt.Sprintf("Record %s is lost for now: it was on no disk, until a message that "+
				"had already left reached %s.", w.Value, listBrokers(holders))
		}
	})
}

// holdersOf returns the brokers whose logs have a write's record.
func (s *Session) holdersOf(w *write) (ids []int) {
	for i, b := range s.brokers {
		if offsetOf(b.Log, w.Value) >= 0 {
			ids = append(ids, i+1)
		}
	}
	return ids
}

// checkDivergence reports an in-sync follower that disagrees with the leader below the high
// watermark, unless the run has had such a violation before.
func (s *Session) checkDivergence() {
	leader := s.brokers[s.leader-1]
	for _, id := range leader.ISR {
		log := s.brokers[id-1].Log
		for offset := range min(len(log), len(leader.Log), leader.HighWatermark) {
			if !s.diverged && log[offset] != leader.Log[offset] {
				s.diverged = true
				s.reportDivergence(offset, s.leader, id)
			}
		}
	}
}

func (s *Session) reportDivergence(offset, leader, follower int) {
	ours, theirs := s.brokers[leader-1].Log[offset].Value, s.brokers[follower-1].Log[offset].Value
	records := fmt.Sprintf("%s on broker %d but %s on broker %d", ours, leader, theirs, follower)
	text := fmt.Sprintf("The logs have diverged: committed offset %d holds %s, and both are in the ISR.",
		offset, records)

	holds := func(id int, value string) bool {
		inSync := slices.Contains(s.brokers[s.leader-1].ISR, id)
		return inSync && offsetOf(s.brokers[id-1].Log, value) == offset
	}
	s.addViolation(text, func(v *violation) {
		if !holds(leader, ours) || !holds(follower, theirs) {
			v.hasEnded = true
			v.text = fmt.Sprintf("The logs diverged earlier: committed offset %d held %s, while both "+
				"were in the ISR.", offset, records)
		}
	})
}
