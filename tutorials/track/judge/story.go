package judge

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// The rules that follow a disk error, in any part.
const (
	ruleReturnError = "when a disk operation fails, stop and return its error"
	ruleAfterError  = "after a failed call, memory must not be ahead of the disk. " +
		"Later calls must finish its work or return an error"
	ruleAfterRestart = "Open must make what it keeps durable, since the previous process " +
		"may have failed to: rewrite it in place, and fsync the file and the directory"
)

// ruleSameResult replaces the rule of a step that has both failed and passed on the same disk.
const ruleSameResult = "the same files must always give the same result, but a second try with " +
	"them passed. Look for a loop over a map, a goroutine, a random number or a global variable"

// A story is what a verdict tells. A copy can be continued without changing the original.
type story struct {
	events    []string
	rule      string
	errorRule string // takes its place after a disk error
}

func (s *story) tell(event string) {
	s.events = append(slices.Clip(s.events), event)
}

func (s *story) tellCall(name, outcome string, failed diskOp) {
	if failed == (diskOp{}) {
		s.tell(name + " " + outcome)
		return
	}
	s.tell(fmt.Sprintf("%s gets a disk error from %v, and %s", name, failed, outcome))
}

// tellResult adds what the latest call returned.
func (s *story) tellResult(result string) {
	s.events = slices.Clone(s.events)
	s.events[len(s.events)-1] += " with " + result
}

// A ruleError is a failure that shows by itself which rule was broken.
type ruleError struct {
	error
	rule string
}

// A causeError is a failure whose cause the grader has confirmed.
type causeError struct {
	error
	cause string
}

// verdict adds the events to err, and then its cause or else the most specific rule.
func (s *story) verdict(err error) error {
	rule := cmp.Or(s.errorRule, s.rule)
	if broken, ok := errors.AsType[ruleError](err); ok && rule != ruleReturnError {
		rule = broken.rule
	}

	var b strings.Builder
	for i, event := range s.events {
		fmt.Fprintf(&b, "\n  %d. %s", i+1, event)
	}
	if known, ok := errors.AsType[causeError](err); ok {
		fmt.Fprintf(&b, "\n  cause: %s", known.cause)
	} else if rule != "" {
		fmt.Fprintf(&b, "\n  rule: %s", rule)
	}
	return fmt.Errorf("%w\n  after these steps:%s", err, b.String())
}
