package playground

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
)

// playRandomly applies random actions to a scenario. If safeOnly is set, it avoids everything that may lose data: it
// uses acks=all and the default settings, and wipes no disk.
func playRandomly(t *testing.T, seed uint64, safeOnly bool) *Session {
	t.Helper()
	rng := rand.New(rand.NewPCG(seed, 0))
	pick := func(from ...string) string { return from[rng.IntN(len(from))] }
	all := slices.Concat(replicationIncidents, sandboxes)
	scenario, acks := all[int(seed)%len(all)], []string{"0", "1", "all"}
	verbs := []string{"kill", "poweroff", "isolate", "slow", "fast", "start", "start", "start", "start", "reconnect", "reconnect", "wipe"}
	if safeOnly {
		scenario, acks, verbs = sandboxes[seed%2], acks[2:], verbs[:len(verbs)-1]
	}
	s := newSession(scenario, false)
	for range 40 {
		move := fmt.Sprintf("%s:%d", pick(verbs...), 1+rng.IntN(len(s.brokers)))
		switch n := rng.IntN(10); {
		case n < 3:
			move = "produce:" + pick("0", "0", "1", "2") + ":" + pick(acks...)
		case n == 3 && !safeOnly:
			name := pick(slices.Sorted(maps.Keys(settingValues))...)
			move = "set:" + name + ":" + pick(settingValues[name]...)
		case n == 4 && len(s.flights) > 0:
			// Hold, release or drop a random in-flight message. If it was already dropped, the call fails and this step does
			// nothing.
			move, _ = s.messageAction(pick("hold", "hold", "release", "drop"), s.flights[rng.IntN(len(s.flights))].shown.ID)
		}
		require.NoError(t, s.Play(move+" wait:"+pick("0", "5", "20", "200", "900")), "seed %d", seed)
	}
	return s
}

func checkRandomRun(t *testing.T, seed uint64) {
	s := playRandomly(t, seed, false)
	replayed, warning, err := openLink(s.Link())
	require.NoError(t, err, s.Link())
	require.Empty(t, warning, s.Link())
	require.Equal(t, s.Recording.Events, replayed.Recording.Events)

	s = playRandomly(t, seed, true)
	require.Empty(t, s.Violations(), s.Link())
}

func TestRandomRun(t *testing.T) { checkRandomRun(t, 0) }

func TestManyRandomRuns(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "many simulations")
	for seed := range uint64(32) {
		t.Run(fmt.Sprint(seed+1), func(t *testing.T) { checkRandomRun(t, seed+1) })
	}
}

func TestBranchKeepsExactlyThePast(t *testing.T) {
	s := start(t, "sandbox", false)
	require.NoError(t, s.Play("produce:1:all wait:100 kill:1 wait:100"))
	for at, want := range map[float64]string{
		0: "[]", 52.7: "[produce:1:all wait:50]", 100: "[produce:1:all wait:100]", 101: "[produce:1:all wait:100 kill:1]",
	} {
		b, err := s.branch(at)
		require.NoError(t, err)
		assert.Equal(t, want, fmt.Sprint(b.actions))
		assert.Equal(t, s.Recording.Frames[:len(b.Recording.Frames)], b.Recording.Frames)
	}
}

func TestSettingsTakeEffect(t *testing.T) {
	s := start(t, "sandbox", false)
	require.NoError(t, s.Play("set:min.insync.replicas:3 wait:200 set:flush.messages:1000000 wait:200 produce:1:all wait:100 kill:3 wait:1500 produce:0:all"))
	f := s.lastFrame()
	assert.Equal(t, "3", f.Settings[minISR])
	assert.Equal(t, 1, f.Brokers[0].Unsynced)
	assert.Equal(t, []string{committed, failed}, []string{f.Writes[0].State, f.Writes[1].State})
	assert.Equal(t, notEnoughReplicas, f.Writes[1].Error)
	assert.Equal(t, []string{"a"}, f.Consumed)
}
