package kafkatest

import (
	"context"
	"fmt"
	"regexp"
	"runtime/pprof"
	"slices"
	"strings"
)

const processLabel = "kafkatest.process"

// labelGoroutine marks the calling goroutine, and those that it starts, as the process's.
func (p *Process) labelGoroutine() {
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels(processLabel, p.id)))
}

// libraryFunction matches the functions that do not show where a service waits. A goroutine that has no others, such as
// that of an idle HTTP connection, is not the service's.
var libraryFunction = regexp.MustCompile(`^((bufio|context|crypto|database|internal|io|iter|log|net|os|runtime|sync|testing|time)[./]|` +
	`github\.com/twmb/|logbook/(engine/kafkatest\.|internal/))`)

// goroutines returns a line for each place in the service at which goroutines of the process are, each after a newline.
func (p *Process) goroutines() string {
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // a Builder does not fail
	var places []string
	for stack := range strings.SplitSeq(profile.String(), "\n\n") {
		if !strings.Contains(stack, fmt.Sprintf("%q:%q", processLabel, p.id)) {
			continue
		}
		for line := range strings.Lines(stack) {
			frame := strings.FieldsFunc(line, func(r rune) bool { return r == '\t' || r == '\n' }) // #, address, function+offset, file:line
			if len(frame) == 4 && !libraryFunction.MatchString(frame[2]) {
				function, _, _ := strings.Cut(frame[2], "+0x")
				places = append(places, fmt.Sprintf("\n  in %s at %s", function, frame[3]))
				break
			}
		}
	}
	slices.Sort(places)
	return strings.Join(slices.Compact(places), "")
}
