package sim_test

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/sim"
)

var (
	seeds = flag.Uint64("seeds", 8, "seeds per configuration")
	first = flag.Uint64("first", 1, "the first seed")
)

// A seed gives the same trace on every machine. Run with -update after changing the behavior of the simulated code.
func TestSameSeedSameTrace(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long simulation")
	const file = examples + "/trace.hash"
	var hashes strings.Builder
	for _, c := range []sim.Config{
		{Seed: 7, Faults: sim.AllFaults}, {Seed: 8, Controller: "first-alive", Acks: "all", Faults: sim.AllFaults},
		{Seed: 9, Controller: "quorum", Faults: sim.AllFaults},
	} {
		r, err := sim.Run(sim.Plan(c))
		require.NoError(t, err)
		fmt.Fprintf(&hashes, "%s %s seed %d: %016x\n", r.Schedule.Config.Controller, r.Schedule.Config.Acks, c.Seed, r.Hash)
	}
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(hashes.String()), 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, string(want), hashes.String())
}

// The delivery guarantees hold when all the faults in AllFaults are injected in the same run.
func TestPromises(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	requireGuarantees(t, []string{"manual", "quorum"}, sim.Config{Faults: sim.AllFaults})
}

// requireGuarantees simulates many seeds with acks "all" and "quorum", and fails at the first seed with a violation.
func requireGuarantees(t *testing.T, controllers []string, c sim.Config) {
	t.Helper()
	const together = 10
	for s := *first; s < *first+*seeds; s += together {
		for _, acks := range []string{"all", "quorum"} {
			for _, ctl := range controllers {
				config := func(seed uint64) sim.Config {
					c := c
					c.Seed, c.Controller, c.Acks = seed, ctl, acks
					return c
				}
				bad, err := sim.Seeds(config, s, int(min(together, *first+*seeds-s)), nil)
				require.NoError(t, err)
				if len(bad) > 0 {
					seed := bad[0].Schedule.Config.Seed
					t.Fatalf("controller %s, acks %s, seed %d: %v\nlogbook sim shrink --controller %s --acks %s --transactions=%t --first %d",
						ctl, acks, seed, bad[0].Violations[0], ctl, acks, c.Transactions, seed)
				}
			}
		}
	}
}

// requireNoViolations simulates n seeds, and fails if any of them violates a guarantee.
func requireNoViolations(t *testing.T, config func(seed uint64) sim.Config, n int) {
	t.Helper()
	bad, err := sim.Seeds(config, *first, n, nil)
	require.NoError(t, err)
	for _, r := range bad {
		c := r.Schedule.Config
		require.Empty(t, r.Violations, "seed %d, acks %s, %d of %d brokers are dedicated controllers", c.Seed, c.Acks, c.Deciding, c.Brokers)
	}
}

// The guarantees hold while partitions are reassigned among five brokers under all faults.
func TestMoves(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	config := func(seed uint64) sim.Config {
		return sim.Config{Seed: seed, Brokers: 5, Controller: "quorum", Acks: "quorum", Faults: append([]sim.Fault{sim.Move, sim.Move}, sim.AllFaults...)}
	}
	r, err := sim.Run(sim.Plan(config(*first)))
	require.NoError(t, err)
	require.Contains(t, r.Trace, "is reassigned to", "no partition was reassigned")
	requireNoViolations(t, config, max(1, int(*seeds)/2))
}

// The guarantees hold while voters are added and removed under all faults, with and without dedicated controllers.
func TestVotes(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	for _, deciding := range []int{0, 4} {
		config := func(seed uint64) sim.Config {
			faults := append([]sim.Fault{sim.Vote, sim.Vote, sim.Move}, sim.AllFaults...)
			return sim.Config{Seed: seed, Brokers: 4 + deciding, Deciding: deciding, Controller: "quorum", Acks: "quorum", Faults: faults}
		}
		alone := config(*first)
		alone.Faults = []sim.Fault{sim.Vote}
		r, err := sim.Run(sim.Plan(alone))
		require.NoError(t, err)
		require.Contains(t, r.Trace, "take vote", "no voter was removed")
		requireNoViolations(t, config, max(1, int(*seeds)/4))
	}
}

// The guarantees hold when a broker restarts from an old disk snapshot, and so forgets its votes and acknowledgments.
func TestOldDisks(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	for _, acks := range []string{"all", "quorum"} {
		config := func(seed uint64) sim.Config {
			return sim.Config{Seed: seed, Controller: "quorum", Acks: acks, Faults: []sim.Fault{sim.OldDisk}}
		}
		requireNoViolations(t, config, max(1, int(*seeds)/4))
	}
}

// Transactions are atomic under all faults.
func TestTransactions(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	requireGuarantees(t, []string{"quorum"}, sim.Config{Faults: sim.AllFaults, Transactions: true})
}

// The delivery guarantees hold under three faults: failover to a replica with a corrupt log, full disks, and topic
// recreation. The workload uses transactions, so each new leader must also rebuild its producer state.
func TestFaultsOfCoordinators(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	for name, faults := range map[string][]sim.Fault{
		"corrupt next leader": {sim.RotNext},
		"full disks":          {sim.FullDisk, sim.Silence},
		"recreated topics":    {sim.Again, sim.Crash, sim.Cut},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config := func(seed uint64) sim.Config {
				return sim.Config{Seed: seed, Controller: "quorum", Acks: []string{"all", "quorum"}[seed%2], Faults: faults, Transactions: true}
			}
			requireNoViolations(t, config, max(2, int(*seeds)/4))
		})
	}
}

func TestTable(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	for _, p := range sim.Promises() {
		if !p.Promised || p.Acks == "quorum" && *seeds < 20 {
			// Skip configurations that are known to be unsafe; TestCounterexamples covers them. In short runs also skip
			// acks=quorum, which tutorial 17 already simulates.
			continue
		}
		t.Run(fmt.Sprint(p.Controller, " ", p.Acks, " ", p.Fault), func(t *testing.T) {
			t.Parallel()
			for seed := *first; seed < *first+max(1, *seeds/20); seed++ {
				r, err := sim.Run(sim.Plan(p.Config(seed)))
				require.NoError(t, err)
				require.Empty(t, r.Violations, "seed %d", seed)
			}
		})
	}
}
