package controllertest_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/controller/controllertest"
	"logbook/engine/replica"
)

func TestTheRightChoicePasses(t *testing.T) {
	require.NoError(t, controllertest.TestChoice(controller.Longest))
}

// Kafka elects the first reachable ISR member, without comparing log lengths.
func TestKafkaElectionRulePasses(t *testing.T) {
	require.NoError(t, controllertest.TestChoice(func(a replica.Assignment, reports []controller.Report) replica.BrokerID {
		if candidates, _ := controller.Candidates(a, reports); len(candidates) > 0 {
			return candidates[0]
		}
		return replica.None
	}))
}

func TestWrongChoicesAreCaught(t *testing.T) {
	longest := func(a replica.Assignment, reports []controller.Report) replica.BrokerID {
		best := replica.None
		end := int64(-1)
		for _, r := range reports {
			if r.Err == nil && r.LogEndOffset > end {
				best, end = r.Broker, r.LogEndOffset
			}
		}
		return best
	}
	calls := 0
	for name, c := range map[string]struct {
		choose controller.Choice
		want   string
	}{
		"the longest log, in sync or not":          {longest, "acknowledged records are lost"},
		"the lowest id that is in sync, up or not": {func(a replica.Assignment, _ []controller.Report) replica.BrokerID { return a.ISR[0] }, "broker"},
		"outside the ISR, but with an equally long log": {func(a replica.Assignment, reports []controller.Report) replica.BrokerID {
			best := controller.Longest(a, reports)
			i := slices.IndexFunc(reports, func(r controller.Report) bool { return r.Broker == best })
			for _, r := range reports {
				if i >= 0 && r.Err == nil && r.LogEndOffset == reports[i].LogEndOffset {
					return r.Broker
				}
			}
			return best
		}, "not in the ISR"},
		"nobody": {func(replica.Assignment, []controller.Report) replica.BrokerID { return replica.None }, "no replica leads"},
		"nondeterministic": {func(a replica.Assignment, reports []controller.Report) replica.BrokerID {
			calls++
			return reports[calls%len(reports)].Broker
		}, "asked again"},
	} {
		assert.ErrorContains(t, controllertest.TestChoice(c.choose), c.want, name)
	}
}

// raftVote reports whether Raft would grant the candidate a vote (Ongaro and Ousterhout, 2014, section 5.4.1).
func raftVote(b controllertest.Ballot) bool {
	free := b.CandidateTerm > b.Term || b.CandidateTerm == b.Term && (b.VotedFor == replica.None || b.VotedFor == b.Candidate)
	upToDate := b.CandidateLastTerm > b.LastTerm || b.CandidateLastTerm == b.LastTerm && b.CandidateLastIndex >= b.LastIndex
	return free && upToDate
}

func TestWrongVotingRulesAreCaught(t *testing.T) {
	require.NoError(t, controllertest.TestVote(raftVote))
	for name, bad := range map[string]struct {
		rule func(controllertest.Ballot) bool
		says string
	}{
		"everybody":       {func(controllertest.Ballot) bool { return true }, "both be elected"},
		"nobody":          {func(controllertest.Ballot) bool { return false }, "no member can be elected"},
		"twice in a term": {func(b controllertest.Ballot) bool { b.VotedFor = replica.None; return raftVote(b) }, "both be elected"},
		"ignores the log": {func(b controllertest.Ballot) bool {
			b.CandidateLastTerm, b.CandidateLastIndex = b.LastTerm, b.LastIndex
			return raftVote(b)
		}, "without a committed entry"},
		"the longer log": {func(b controllertest.Ballot) bool {
			b.CandidateLastTerm, b.LastTerm = 0, 0
			return raftVote(b)
		}, "without a committed entry"},
		"an old term": {func(b controllertest.Ballot) bool {
			if b.CandidateTerm < b.Term {
				b.CandidateTerm = b.Term + 1
			}
			return raftVote(b)
		}, ""},
	} {
		err := controllertest.TestVote(bad.rule)
		require.Error(t, err, name)
		require.Contains(t, err.Error(), bad.says, name)
	}
}
