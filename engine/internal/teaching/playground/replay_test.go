package playground

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSwitchKeepsTheStep(t *testing.T) {
	call := newCaller(t)
	opened := call(`{"op": "open", "text": "kip-279/unsafe/step=3"}`)
	switched := call(`{"op": "switch", "safe": true, "at": %g}`, *opened.At)
	require.True(t, switched.Reset && switched.Safe)
	assert.Equal(t, switched.Guide[2].End, *switched.At)

	call(`{"op": "open", "text": "sandbox"}`)
	assert.Contains(t, call(`{"op": "switch", "safe": true}`).Error, "only one rule")
}

func TestSwitchReplaysOwnMoves(t *testing.T) {
	for _, c := range []struct {
		scenario string
		step     int
		moves    string
		replayed string
	}{
		{"kip-101", 2, "kill:2 wait:50 start:2 await:2:1:Fetch:0 fast:3 kill:1 wait:2000", "fast:3,kill:1,wait:2000"},
		{"acks-1", 1, "wait:50 isolate:1 produce:0:1 wait:2000", "produce:1:all,wait:250,isolate:1,produce:0:all,wait:2000"},
	} {
		t.Run(c.scenario, func(t *testing.T) {
			call := newCaller(t)
			opened := call(`{"op": "open", "text": "%s/unsafe/step=%d"}`, c.scenario, c.step)
			require.Empty(t, call(`{"op": "act", "text": %q, "at": %g}`, c.moves, *opened.At).Error)
			original := call(`{"op": "export"}`)
			require.Contains(t, original.Test, "is lost")

			switched := call(`{"op": "switch", "safe": true, "at": 1e9}`)
			assert.Equal(t, switched.Added.End, *switched.At)
			assert.Contains(t, switched.Notice, "broken no guarantee")
			assert.Regexp(t, "/safe/.*"+c.replayed+"/", call(`{"op": "link"}`).Link)

			assert.Equal(t, 100.0, *call(`{"op": "switch", "safe": false, "at": 100}`).At)
			assert.Equal(t, original.Link, call(`{"op": "link"}`).Link)
		})
	}
}

func TestSwitchStopsAtAMissingMessage(t *testing.T) {
	call := newCaller(t)
	opened := call(`{"op": "open", "text": "unclean-election/unsafe/step=3"}`)
	// Under the safe rule the partition has no leader at this point, so nobody answers broker 1's fetch.
	require.Empty(t, call(`{"op": "act", "text": "start:1 await:3:1:FetchResponse:0 drop:3:1:FetchResponse:0 slow:2", "at": %g}`, *opened.At).Error)
	original := call(`{"op": "link"}`).Link

	assert.Contains(t, call(`{"op": "switch", "safe": true, "at": 1e9}`).Notice, "no FetchResponse from broker 3 to broker 1 to drop")
	assert.Regexp(t, `/safe/.*start:1,wait:\d+/`, call(`{"op": "link"}`).Link)

	call(`{"op": "switch", "safe": false, "at": 1e9}`)
	assert.Equal(t, original, call(`{"op": "link"}`).Link)
}

func TestSwitchLeavesOutAMoveOfTheOtherScript(t *testing.T) {
	call := newCaller(t)
	opened := call(`{"op": "open", "text": "acks-1/safe/step=3"}`)
	// Step 4 begins with a retry, which only the safe script makes.
	require.Empty(t, call(`{"op": "act", "text": "slow:3", "at": %g}`, *opened.At+100).Error)

	assert.Contains(t, call(`{"op": "switch", "safe": false, "at": 1e9}`).Notice, "your own moves")
	assert.Regexp(t, `/unsafe/.*kill:1,wait:1600,slow:3/`, call(`{"op": "link"}`).Link)
}
