package kafkatest

import (
	"context"
	"fmt"
	"reflect"
	"regexp"
	"runtime/pprof"
	"slices"
	"strings"
	"time"
)

const processLabel = "kafkatest.process"

// labelGoroutine marks the calling goroutine, and those that it starts, as the process's.
func (p *Process) labelGoroutine() {
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels(processLabel, p.id)))
}

// modulePath is looked up, because the module can be renamed.
var modulePath = strings.TrimSuffix(reflect.TypeFor[Options]().PkgPath(), "/engine/kafkatest")

// clientFunction matches the functions of Kafka clients.
var clientFunction = regexp.MustCompile(`github\.com/(twmb/|(IBM|Shopify)/sarama|segmentio/kafka-go)`)

// libraryFunction matches the functions that do not show where a service waits. A goroutine that has no others, such as
// that of an idle HTTP connection, is not the service's.
var libraryFunction = regexp.MustCompile(`^((bufio|context|crypto|database|internal|io|iter|log|net|os|runtime|sync|testing|time)[./]|` +
	clientFunction.String() + `|github\.com/(rcrowley/go-metrics|eapache/)|` +
	regexp.QuoteMeta(modulePath) + `/(engine/kafkatest\.|(engine/)?internal/))`)

// stacks returns the stack traces of the process's goroutines.
func (p *Process) stacks() []string {
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // a Builder does not fail

	label := fmt.Sprintf("%q:%q", processLabel, p.id)
	return slices.DeleteFunc(strings.Split(profile.String(), "\n\n"), func(stack string) bool {
		return !strings.Contains(stack, label)
	})
}

// awaitsUnwiredResponse reports whether a Kafka client of the process is reading from a connection
// that did not come from the process's dialer. The caller holds a response back meanwhile. Nothing
// else tells such a client from one of the test, which shares the program and the addresses. It
// misses goroutines that a timer started, so it may not hold for each connection of a client.
func (p *Process) awaitsUnwiredResponse() bool {
	isUnwired := func(stack string) bool {
		return clientFunction.MatchString(stack) &&
			strings.Contains(stack, "net.(*conn).Read") && // also that of pipenet
			!strings.Contains(stack, "(*processConn).Read")
	}
	for i := range 3 {
		time.Sleep(time.Millisecond << (2 * i))
		if slices.ContainsFunc(p.stacks(), isUnwired) {
			return true
		}
	}
	return false
}

// goroutines returns a line for each place in the service at which goroutines of the process are, each after a newline.
func (p *Process) goroutines() string {
	var places []string
	for _, stack := range p.stacks() {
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
