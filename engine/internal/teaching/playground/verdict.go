package playground

import (
	"fmt"
	"slices"

	"logbook/engine/internal/teaching/animation"
)

// violation is a guarantee that the run broke.
type violation struct {
	text     string
	lost     *write // the record that it is about, if it is a loss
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
		if v.revise != nil {
			v.revise(v)
		}
	}

	if verdict := s.judgeChallenge(); verdict != nil {
		return verdict
	}
	for _, v := range slices.Backward(s.violations) {
		if !v.hasEnded {
			verdict := v.verdict()
			verdict.Text += s.describeLosses(v.lost)
			return verdict
		}
	}
	if len(s.violations) == 0 {
		return nil
	}
	return s.violations[len(s.violations)-1].verdict()
}

// describeLosses returns a sentence that names the lost records other than one, or "".
func (s *Session) describeLosses(except *write) string {
	var values []string
	for _, w := range s.writes {
		if w.State == lost && w != except {
			values = append(values, w.Value)
		}
	}
	if values == nil {
		return ""
	}
	return " Also lost: " + listWords(values) + "."
}

// reportLoss adds the violation of a write that has just been lost.
func (s *Session) reportLoss(w *write) {
	byElection := s.hasLeader()
	s.addViolation(s.explainLoss(w, byElection), func(v *violation) {
		switch holders := s.holdersOf(w); {
		case v.hasEnded: // a second loss is another violation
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
	s.violations[len(s.violations)-1].lost = w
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

// divergence is an offset at which two brokers hold different records.
type divergence struct {
	offset  int
	records string // such as "b on broker 1 but c on broker 2"
}

// compareLogs returns the divergence of two brokers at an offset, or nil.
func (s *Session) compareLogs(offset, first, second int) *divergence {
	ours, theirs := s.brokers[first-1].Log, s.brokers[second-1].Log
	if offset >= min(len(ours), len(theirs)) || ours[offset] == theirs[offset] {
		return nil
	}
	return &divergence{offset, fmt.Sprintf("%s on broker %d but %s on broker %d",
		ours[offset].Value, first, theirs[offset].Value, second)}
}

// findDivergence returns where an in-sync follower disagrees with the leader below the high
// watermark, or nil.
func (s *Session) findDivergence() *divergence {
	leader := s.brokers[s.leader-1]
	for _, id := range leader.ISR {
		for offset := range leader.HighWatermark {
			if d := s.compareLogs(offset, s.leader, id); d != nil && s.hasLeader() {
				return d
			}
		}
	}
	return nil
}

// checkDivergence adds the violation of the run's first divergence. Its text follows any later one.
func (s *Session) checkDivergence() {
	if s.diverged {
		return
	}
	last := s.findDivergence()
	if last == nil {
		return
	}

	const inSync = "The logs have diverged: committed offset %d holds %s, and both are in the ISR."
	s.diverged = true
	s.addViolation(fmt.Sprintf(inSync, last.offset, last.records), func(v *violation) {
		v.hasEnded = false
		if d := s.findDivergence(); d != nil {
			last = d
			v.text = fmt.Sprintf(inSync, d.offset, d.records)
			return
		}
		for first := range len(s.brokers) {
			for second := range first {
				if d := s.compareLogs(last.offset, second+1, first+1); d != nil {
					v.text = fmt.Sprintf("The logs still differ: committed offset %d holds %s.", d.offset, d.records)
					return
				}
			}
		}
		v.hasEnded = true
		v.text = fmt.Sprintf("The logs diverged earlier: committed offset %d held %s, while both "+
			"were in the ISR.", last.offset, last.records)
	})
}
