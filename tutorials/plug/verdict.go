package plug

import (
	"fmt"
	"reflect"
	"runtime"
	"strings"
)

// Verdict is the last line of an experiment. It starts with OK, DAMAGE, REJECTED, STOPPED or NOT STARTED. REJECTED
// means that the experiment found no damage, but the exercise's grader has a counterexample.
type Verdict string

// OK returns the verdict for an answer that did no damage.
func OK(format string, args ...any) Verdict { return Verdict("OK: " + fmt.Sprintf(format, args...)) }

// Damage returns the verdict for an answer that ran, and did harm.
func Damage(format string, args ...any) Verdict {
	return Verdict("DAMAGE: " + fmt.Sprintf(format, args...))
}

// OK reports whether the answer did no damage and was not rejected.
func (v Verdict) OK() bool { return strings.HasPrefix(string(v), "OK: ") }

// Judge prints the name of the function answer, runs the experiment like [Run], and prints and returns its verdict.
func Judge(answer any, experiment func(name string) Verdict) Verdict {
	name := runtime.FuncForPC(reflect.ValueOf(answer).Pointer()).Name()
	name = name[strings.LastIndex(name, ".")+1:]
	Printf("%s\n", name)
	var verdict Verdict
	finished := make(chan Verdict, 1)
	if err := Try(func() { finished <- experiment(name) }); err != nil {
		verdict = Verdict(explain(err))
	} else {
		verdict = <-finished
	}
	Notef("%s", verdict)
	return verdict
}

// Notef prints a line of an experiment, indented below the name that [Judge] printed.
func Notef(format string, args ...any) { Printf("  %s\n", fmt.Sprintf(format, args...)) }
