package grade

import (
	"cmp"
	"fmt"

	"logbook/engine/lab"
	"logbook/tutorials/internal/graded"
)

// A lastCall describes the most recent call of an answer.
type lastCall struct {
	format string
	args   []any
}

func (c *lastCall) trace(format string, args ...any) { *c = lastCall{format, args} }

// catch, when deferred, converts a panic into an error that names the call and the line. The panic
// of an unwritten answer is passed on for lab.Grade to recognize.
func (c *lastCall) catch(err *error) {
	switch v := recover().(type) {
	case nil:
	case lab.YourTurn:
		panic(v)
	default:
		*err = fmt.Errorf("%s panics: %s", fmt.Sprintf(cmp.Or(c.format, "the answer"), c.args...), graded.Panic(v))
	}
}
