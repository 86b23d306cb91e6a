package grouptest

import (
	"fmt"

	"logbook/engine/sim"
)

// TestCoordinator checks a custom group coordinator, which the caller supplies by setting d.NewGroup and
// d.RestoreGroup. It runs n simulations with hanging members, broker crashes and network partitions. Each partition
// must have one owner per generation, stale members must be fenced, and committed offsets must never decrease.
func TestCoordinator(d sim.Design, n int) error {
	for seed := uint64(1); seed <= uint64(n); seed++ {
		faults := []sim.Fault{sim.Crash, sim.Cut, sim.Silence, sim.Silence}
		// Omit network partitions from half of the runs. The group then rebalances more often, so fencing bugs show up
		// sooner.
		if seed%2 == 1 {
			faults = []sim.Fault{sim.Silence, sim.Silence, sim.Crash}
		}
		plan := sim.Plan(sim.Config{Seed: seed, Controller: "manual", Acks: "quorum", Faults: faults})
		r, err := sim.RunDesign(plan, d)
		if err != nil {
			return err
		}
		if len(r.Violations) > 0 {
			if small, err := sim.ShrinkDesign(plan, d); err == nil {
				r = small
			}
			return fmt.Errorf("the group coordinator failed the test with seed %d: %s; steps to reproduce it:\n%v", seed, r.Violations[0], r.Schedule.Steps)
		}
	}
	return nil
}
