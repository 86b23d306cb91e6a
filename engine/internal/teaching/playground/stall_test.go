package playground

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/teaching/animation"
)

func TestStallsAreExplained(t *testing.T) {
	for _, c := range []struct{ scenario, fault, repair, reason, name string }{
		{"sandbox", "kill:2 wait:2000 kill:3", "start:2", "Without a controller quorum", leaderNotAvailable},
		{"sandbox", "kill:1 kill:2", "start:1", "none can be elected", leaderNotAvailable},
		{"sandbox-5", "kill:2 kill:3", "start:2", "need 2 in-sync replicas", notEnoughReplicas},
		{"sandbox-5", "kill:3 wait:1500 produce:0:all wait:100 kill:1 kill:2 start:3", "start:1 start:2", "offline", leaderNotAvailable},
	} {
		t.Run(c.fault, func(t *testing.T) {
			s := start(t, c.scenario, false)
			require.NoError(t, s.Play(c.fault+" wait:3000"))
			f := s.lastFrame()
			require.NotNil(t, f.Stall)
			assert.Contains(t, f.Stall.Text, c.reason)
			assert.Regexp(t, c.reason+".*"+c.name, eventTexts(s, "stall"))
			if f.Leader != 0 {
				require.NoError(t, s.Play("produce:0:all wait:50"))
				assert.Equal(t, f.Stall.Error, s.writes[len(s.writes)-1].Error, "the stall names the error that a write gets")
			}
			require.NoError(t, s.Play(c.repair+" wait:3000 produce:0:all wait:100"))
			assert.Nil(t, s.lastFrame().Stall)
			assert.True(t, s.writes[len(s.writes)-1].Acknowledged)
		})
	}
}

func TestControllerChangesAreEvents(t *testing.T) {
	s := start(t, "sandbox", false)
	first := s.controller.Active
	require.NoError(t, s.Play(fmt.Sprintf("kill:%d wait:2000", first)))
	second := s.controller.Active
	require.NotContains(t, []int{0, first}, second)
	require.NoError(t, s.Play(fmt.Sprintf("isolate:%d", second)))
	assert.Equal(t, &animation.Controller{State: noQuorum, Reachable: 1, Voters: 3}, s.lastFrame().Controller)
	assert.Regexp(t, fmt.Sprintf("^There is no active controller.*\nBroker %d becomes the active controller\nThe controller quorum is lost.*$", second),
		eventTexts(s, "controller"))
}

func TestLastingStallsNameTheirCause(t *testing.T) {
	for moves, want := range map[string]string{
		"wipe:1 wipe:2 wipe:3 start:1 start:2 start:3": "the topic no longer exists.*" + unknownPartition,
		"wipe:1 wipe:2 start:1 start:2":                "brokers 1 and 2 may vote only once.*too few voters",
		"wipe:1 kill:2 start:1":                        "broker 1 cannot vote yet",
		"produce:0:all wait:595 kill:2 slow:1 slow:3":  `includes a slow broker \(1 and 3\)`,
	} {
		s := start(t, "sandbox", false)
		require.NoError(t, s.Play(moves+" wait:4000"))
		require.NotNil(t, s.lastFrame().Stall, moves)
		assert.Regexp(t, want, s.lastFrame().Stall.Text, moves)
	}
}
