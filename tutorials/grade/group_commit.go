package grade

import (
	"logbook/engine/commitlog/logtest"
	"logbook/tutorials/internal/graded"
)

// GroupCommit grades lesson 16 with logtest.TestGroupCommit.
func GroupCommit(group func(flush func()) (commit func())) (err error) {
	var last lastCall
	defer last.catch(&err)

	return logtest.TestGroupCommit(func(flush func()) func() {
		commit := group(flush)
		return func() {
			defer graded.Locate()
			commit()
		}
	})
}
