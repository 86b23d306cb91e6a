package playground

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestChallenges(t *testing.T) {
	for _, c := range []struct{ name, solution, nearMiss string }{
		{"lose-acks-1", "isolate:1 produce:0:1 wait:2000", "isolate:1 produce:0:all wait:2000"},
		{"ghost-write", "produce:0:all kill:1 wait:2000", "produce:0:all wait:100 kill:1 wait:2000"},
		{"lose-acks-all", "produce:0:all wait:3000 poweroff:1 poweroff:2 poweroff:3", "produce:0:all wait:100 poweroff:1 poweroff:2 kill:3"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := start(t, c.name, false)
			assert.ErrorContains(t, s.Play("wipe:1"), "not allowed")
			require.NoError(t, s.Play(c.solution))
			assert.Equal(t, s.Scenario.Moves, s.solvedIn)

			s = start(t, c.name, false)
			require.NoError(t, s.Play(c.nearMiss))
			assert.Zero(t, s.solvedIn)
			assert.ErrorContains(t, s.Play("kill:2"), "moves are used")
		})
	}
}

func TestMissedChallengeIsExplained(t *testing.T) {
	for _, c := range []struct{ name, moves, reason string }{
		{"lose-acks-1", "produce:0:1 kill:1", "survives on brokers 1, 2 and 3. The leader sent it to its followers at once"},
		{"lose-acks-1", "isolate:1 produce:0:all", "never acknowledged"},
		{"lose-acks-1", "produce:0:1 drop:1:2:FetchResponse:0", "brokers 1, 2 and 3. Dropping .* the follower fetches again"},
		{"lose-acks-1", "produce:2:1 produce:0:1", "NOT_LEADER_OR_FOLLOWER for a.* Record b survives"},
		{"lose-acks-1", "kill:1 kill:2", "No record was produced"},
		{"ghost-write", "produce:0:all wait:100 kill:1", "saw no failure"},
		{"ghost-write", "produce:0:1 kill:1", "saw no failure. With acks=1 .* Use acks=all"},
		{"ghost-write", "produce:0:0 kill:1", "Use acks=all"},
		{"ghost-write", "kill:1 produce:1:all", "NETWORK_EXCEPTION, but a was never committed"},
		{"lose-acks-all", "produce:0:1 wait:200 poweroff:1 poweroff:2 poweroff:3", "needs acks=all"},
		{"lose-acks-all", "produce:0:all wait:100 poweroff:1 poweroff:2 kill:3", "survives on broker 3. Killing a process"},
	} {
		s := start(t, c.name, false)
		require.NoError(t, s.Play(c.moves+" wait:1000"))
		assert.Empty(t, eventTexts(s, "missed"), "%s: the verdict waits for the moves' effects", c.moves)
		require.NoError(t, s.Play("wait:2000"))
		assert.Regexp(t, "^Not solved[^\n]*"+c.reason+"[^\n]*$", eventTexts(s, "missed"), c.moves)
	}
}

func TestChallengeEndsInTime(t *testing.T) {
	s := start(t, "lose-acks-all", false)
	require.NoError(t, s.Play("produce:0:all wait:595 kill:2 slow:1 slow:3"))
	require.NoError(t, s.advance(settleDeadline))
	assert.Contains(t, eventTexts(s, "missed"), "Record a survives", "the controller never settles")

	s = start(t, "lose-acks-1", false)
	s.now = maxDuration - 100
	require.NoError(t, s.Play("produce:0:1 wait:100"))
	assert.Contains(t, eventTexts(s, "missed"), "Record a survives", "the run cannot go on")
}
