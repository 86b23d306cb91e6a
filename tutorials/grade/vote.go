package grade

import (
	"logbook/engine/controller/controllertest"
	"logbook/tutorials/internal/graded"
)

// Vote grades lesson 14's voting rule with controllertest.TestVote.
func Vote(grant func(controllertest.Ballot) bool) error {
	return controllertest.TestVote(func(b controllertest.Ballot) bool {
		defer graded.Locate()
		return grant(b)
	})
}
