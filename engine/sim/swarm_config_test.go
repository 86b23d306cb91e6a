package sim_test

import (
	"flag"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/replica"
	"logbook/engine/sim"
)

var swarmSeeds = flag.Int("swarm", 0, "seeds of TestSwarm; 0 is 12, or 2000 with the exhaustive tag")

func TestSwarm(t *testing.T) {
	n := 12
	if *swarmSeeds > 0 {
		n = *swarmSeeds
	} else if testmode.Exhaustive {
		n = 2000
	}
	report, err := sim.RunSwarm(*first, n, nil)
	require.NoError(t, err)
	t.Logf("\n%s", report)
	for _, r := range report.Failed {
		t.Errorf("swarm test, seed %[1]d: %[2]s\nlogbook sim shrink --swarm --first %[1]d", r.Schedule.Config.Seed, r.Violations[0])
	}
	for i, feature := range report.Features {
		assert.True(t, n < 100 || report.Pairs[i][i] > 0, "%s never took effect", feature)
	}
}

func TestSwarmReplaysFromFile(t *testing.T) {
	// Seed 11 enables flush.ms, so this run also checks that the flush timer uses the virtual clock.
	want, err := sim.Run(sim.Plan(sim.PinnedConfig(11)))
	require.NoError(t, err)
	saved, err := sim.DecodeSchedule(want.Schedule.Encode())
	require.NoError(t, err)
	got, err := sim.Run(saved)
	require.NoError(t, err)
	assert.Equal(t, want.Trace, got.Trace)

	saved.Config.Features = []string{"compacton"}
	_, err = sim.Run(saved)
	assert.ErrorContains(t, err, `unknown feature "compacton"`)
}

func step(second int, what string, broker int) sim.Step {
	return sim.Step{At: time.Duration(second) * time.Second, What: what, A: broker}
}

// scenario returns a simulation schedule with the given steps and features, on three brokers and a dedicated
// controller.
func scenario(seed uint64, steps []sim.Step, features ...string) sim.Schedule {
	return sim.Schedule{Config: sim.Config{Seed: seed, Brokers: 4, Deciding: 1, Controller: "quorum", Length: 10 * time.Second, Features: features}, Steps: steps}
}

func TestSwarmScenarios(t *testing.T) {
	for name, c := range map[string]struct {
		features []string
		steps    []sim.Step
	}{
		"last ISR member loses power": {[]string{"flush", "idempotence"},
			[]sim.Step{step(2, "cut", 2), step(2, "cut", 3), step(4, "crash", 1), step(5, "restart", 1)}},
		"last ISR member loses power while the others restart": {[]string{"flush", "idempotence"},
			[]sim.Step{step(2, "kill", 2), step(2, "kill", 3), step(4, "crash", 1), step(5, "restart", 1)}},
		"follower misses markers and tombstones": {[]string{"compaction", "tombstone-expiry", "transactions", "tiny-segments"},
			[]sim.Step{step(2, "kill", 3)}},
		"slow link": {[]string{"idempotence"}, []sim.Step{{What: "delay replication", A: 3, N: 1000}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(3) {
				r, err := sim.Run(scenario(seed, c.steps, c.features...))
				require.NoError(t, err)
				assert.Empty(t, r.Violations, "seed %d", seed)
				assert.False(t, neededLastResort(r), "seed %d", seed)
				assert.Positive(t, r.Written)
			}
		})
	}
}

// eagerLeader is a deliberately faulty leader that acknowledges writes before they are replicated.
type eagerLeader struct{ *replica.Replica }

func (l eagerLeader) Appended(now time.Time, writes ...replica.Write) []replica.Effect {
	for i := range writes {
		writes[i].Acks = replica.OnLeader
	}
	return l.Replica.Appended(now, writes...)
}

func TestSwarmDetectsLostRecords(t *testing.T) {
	design := sim.Design{Machine: func(cfg replica.Config, log replica.Log, hw int64) replica.Machine {
		return eagerLeader{replica.New(cfg, log, hw)}
	}}
	r, err := sim.RunDesign(scenario(1, []sim.Step{step(1, "cut", 2)}, "idempotence"), design)
	require.NoError(t, err)
	require.NotEmpty(t, r.Violations)
	assert.Regexp(t, "^(offset reused|lost|fatal error in Produce):", r.Violations[0])
}

func TestSwarmRejectsUnrequestedUncleanElection(t *testing.T) {
	design := sim.Design{Amend: func(a replica.Assignment) replica.Assignment {
		a.UncleanEpoch = a.LeaderEpoch
		return a
	}}
	steps := []sim.Step{step(1, "elect unclean", 1), step(2, "kill", 2)} // the request is refused
	r, err := sim.RunDesign(scenario(1, steps, "operator-commands"), design)
	require.NoError(t, err)
	assert.Regexp(t, `nothing allowed broker \d to win events/`, r.Violations)
}

func TestSwarmRegressionsWithAllFeatures(t *testing.T) {
	for name, seed := range map[string]uint64{
		"the winner of an unclean election loses its disk": 416305583,
		"a crash follows a flip in the last batch":         416309347,
		"a crash loses the sync mark that covered a flip":  416319229,
		"a crash interrupts a quarantine":                  416313404,
		"recover meets a follower that is rejoining":       416338967,
		"a half-deleted log blocks an empty partition":     416327661,
		"a rollback query of an earlier run arrives late":  9706481,
		"a full disk hides the records of a follower":      52101447,
		"a deposed coordinator checks a newer producer":    9951069,
		"a half-deleted log has no segment to repair":      9951189,
		"a half-deleted replica is assigned again":         62480141,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, err := sim.Run(sim.Plan(sim.PinnedConfig(seed)))
			require.NoError(t, err)
			assert.Empty(t, r.Violations)
			assert.False(t, neededLastResort(r))
		})
	}
}

func TestSwarmRegressions(t *testing.T) {
	for name, seed := range map[string]uint64{
		"the only ISR member of a new partition loses its disk": 19077,
		"the offsets topic needs the operator too":              416316693,
		"a disk error interrupts the removal of a topic":        500744,
		"its leftover is in the way of an added partition":      416318675,
		"a repaired leader is corrupted again":                  208157693,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := sim.PinnedConfig(seed)
			c.Features = slices.DeleteFunc(c.Features, func(f string) bool { return f == "random-commands" })
			r, err := sim.Run(sim.Plan(c))
			require.NoError(t, err)
			assert.Empty(t, r.Violations)
			assert.False(t, neededLastResort(r))
		})
	}
}

// In this seed, the leader rejects a prefetch for an epoch that it has just deleted. The follower
// has appended committed records meanwhile, which the leader has too.
func TestRejectedPrefetchPausesNoFollower(t *testing.T) {
	result, err := sim.Run(sim.Plan(sim.PinnedConfig(42001139)))
	require.NoError(t, err)
	assert.Empty(t, result.Violations)
}
