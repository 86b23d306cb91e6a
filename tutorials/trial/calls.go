package trial

import (
	"fmt"
	"slices"
	"strings"
)

// A callLog collects the calls of a rule for the captions. Brokers ask again and again, so it keeps only the calls that
// they acted on and, for a step without any, the last one.
type callLog struct {
	decisive []string // of the current step
	latest   string
	previous string // what latest was when the previous step ended
}

func (l *callLog) add(call string, result int, decisive bool) {
	l.latest = fmt.Sprintf("%s returned %d", call, result)
	if decisive && !slices.Contains(l.decisive, l.latest) {
		l.decisive = append(l.decisive, l.latest)
	}
}

// endStep returns the step's calls as further lines of its caption. Each struct in a slice gets its own line.
func (l *callLog) endStep() string {
	calls := l.decisive
	if calls == nil && l.latest != l.previous {
		calls = []string{l.latest}
	}
	l.decisive, l.previous = nil, l.latest
	if calls == nil {
		return ""
	}
	return "\n" + strings.ReplaceAll(strings.Join(calls, "\n"), "} {", "}\n    {")
}
