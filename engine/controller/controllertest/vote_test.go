package controllertest_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/controller/controllertest"
)

func TestVoteNamesTheBallotOfAPanic(t *testing.T) {
	err := controllertest.TestVote(func(b controllertest.Ballot) bool { return 1/b.LastIndex > 0 })
	assert.ErrorContains(t, err, "LastIndex:0")

	type unwritten string
	assert.PanicsWithValue(t, unwritten("vote"), func() {
		controllertest.TestVote(func(controllertest.Ballot) bool { panic(unwritten("vote")) })
	})
}
