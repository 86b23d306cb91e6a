// Package track runs the build track, in which readers write their own system, from frames to a broker, in the
// untracked directory mine.
//
// Package judge has the graders, starter the stubs that readers begin with, and solutions a reference solution for
// each part. Start copies the stubs to mine. Each step is graded by an ordinary Go test there, which Judge runs and
// reports check by check. answers_test.go tests the graders against wrong and right answers. Serve runs the finished
// broker.
package track

// Step is what a lesson adds to the reader's system.
type Step struct {
	Lesson string // its number, two digits
	Part   string // the package in mine that the step extends
	What   string
}

// Steps are all steps, in order.
var Steps = []Step{
	{"01", "frames", "encode and decode records"},
	{"02", "log", "append and read"},
	{"03", "log", "crash recovery"},
	{"04", "log", "segments and retention"},
	{"05", "router", "choose a partition for each record"},
	{"06", "offsets", "committed offsets, in your log"},
	{"07", "group", "a coordinator, on your offsets"},
	{"08", "broker", "a broker's first two requests"},
	{"09", "replica", "a leader and its followers"},
	{"10", "replica", "leader changes and fencing"},
	{"11", "replica", "truncation by leader epoch"},
	{"12", "durable", "your replica, stored in your log"},
	{"13", "replica", "the ISR shrinks and expands"},
	{"15", "broker", "a broker for Kafka's clients, on your log"},
}

// bonusStep is the step without a lesson of its own. Lesson 11 introduces it.
const bonusStep = "13"

// StepOf finds a lesson's step.
func StepOf(lesson string) (Step, bool) {
	for _, s := range Steps {
		if s.Lesson == lesson {
			return s, true
		}
	}
	return Step{}, false
}

// State is the progress of an exercise, a step or a check.
type State string

// The values of State. They appear in JSON output.
const (
	NotBegun State = "not begun"
	Failing  State = "failing"
	Passed   State = "passed"
)

// Directories, relative to the project root.
const (
	mine     = "mine"
	starters = "tutorials/track/starter"
)
