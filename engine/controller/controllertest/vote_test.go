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

func TestVoteShowsOnlyASmallBallot(t *testing.T) {
	err := controllertest.TestVote(func(b controllertest.Ballot) bool {
		upToDate := b.CandidateLastTerm > b.LastTerm || b.CandidateLastIndex >= b.LastIndex
		return b.CandidateTerm > b.Term && upToDate
	})
	assert.Regexp(t, `LastTerm 2, LastIndex 1\n.*CandidateLastTerm 1, .*\n.*returns true$`, err)
}

func TestVoteShowsAHistoryIfNoBallotFails(t *testing.T) {
	err := controllertest.TestVote(func(b controllertest.Ballot) bool {
		return raftVote(b) || b.Candidate == 5 // the ballots are for three members
	})
	assert.Regexp(t, `^voting rule failed the random test`, err)
}
