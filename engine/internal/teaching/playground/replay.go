package playground

import (
	"fmt"
	"slices"
)

// underOtherRule returns a new session that repeats this one under the scenario's other rule, and a notice for the
// user. If one of the user's moves is impossible there, the new session ends before it.
func (s *Session) underOtherRule() (other *Session, notice string, err error) {
	if s.guide != nil {
		other, err = Start(s.Scenario.Name, !s.safe)
		return other, "", err
	}
	// A script waits for messages, whose timing depends on the rule. So the steps that the user followed are played from
	// the script, not from their recorded actions.
	followed, rest, scripted := s.splitActions()
	other = newSession(s.Scenario, !s.safe)
	for _, step := range followed {
		if err := other.Play(step.under(other.safe).script); err != nil {
			return nil, "", err
		}
	}
	for i, a := range rest {
		if a.verb == "produce" && a.value == s.rule.Acks {
			a.value = other.rule.Acks
		}
		if i < scripted && other.checkAllowed(a) != nil {
			continue // the script makes this move under only one of the rules
		}
		if a.to != 0 && a.n >= len(other.candidates(a)) {
			return other, fmt.Sprintf("The replay stops here: under this rule, there is no %s from broker %d to broker %d to %s. "+
				"Carry on, or switch back to your run.", a.name, a.broker, a.to, a.verb), nil
		}
		if err := other.apply(a); err != nil {
			return other, fmt.Sprintf("The replay stops here: %v.", err), nil
		}
	}
	return other, other.describeReplay(), nil
}

func (s *Session) describeReplay() string {
	text := fmt.Sprintf("These are your own moves under the %s rule (%s).", s.ruleName(), s.rule.Label)
	if len(s.Violations()) == 0 {
		text += " They have broken no guarantee so far."
	}
	return text
}

// splitActions divides the run into the whole steps of the scenario's script that it begins with, and the remaining
// actions. If the user took over during a step, the first of those are scripted too.
func (s *Session) splitActions() (followed []Step, rest []action, scripted int) {
	rest = s.actions
	script := newSession(s.Scenario, s.safe)
	for i, step := range s.Scenario.steps {
		if script.Play(step.under(s.safe).script) != nil {
			break
		}
		after, ok := cutActions(s.actions, script.actions)
		if !ok {
			break
		}
		followed, rest = s.Scenario.steps[:i+1], after
	}

	common := 0
	for common < min(len(s.actions), len(script.actions)) && s.actions[common] == script.actions[common] {
		common++
	}
	return followed, rest, common - (len(s.actions) - len(rest))
}

// cutActions returns what follows prefix in actions, and whether actions begins with prefix. If prefix ends in a wait,
// actions may wait longer.
func cutActions(actions, prefix []action) (rest []action, ok bool) {
	last := len(prefix) - 1
	if len(actions) <= last || !slices.Equal(actions[:last], prefix[:last]) {
		return nil, false
	}
	a, b := actions[last], prefix[last]
	if a.verb == "wait" && b.verb == "wait" && a.n > b.n {
		return slices.Concat([]action{{verb: "wait", n: a.n - b.n}}, actions[last+1:]), true
	}
	return actions[last+1:], a == b
}
