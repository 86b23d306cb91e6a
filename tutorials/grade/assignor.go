package grade

import (
	"logbook/engine/group"
	"logbook/internal/conformance"
)

type assignFunc func(members []group.Subscriber, counts map[string]int) map[string][]group.Partition

func (assignFunc) Name() string { return "your assignor" }

func (f assignFunc) Assign(members []group.Subscriber, counts map[string]int) map[string][]group.Partition {
	return f(members, counts)
}

// Assignor grades lesson 07's assignor with the checks of grouptest.TestAssignor.
func Assignor(assign func(members []group.Subscriber, counts map[string]int) map[string][]group.Partition) (err error) {
	var last lastCall
	defer last.catch(&err)

	return conformance.Assignor(assignFunc(func(members []group.Subscriber, counts map[string]int) map[string][]group.Partition {
		last.trace("assigning partitions %v to members %+v", counts, members)
		return assign(members, counts)
	}))
}
