// Package replicatest (public API) helps programs that implement replica.Machine or controller.Choice: it runs them in the
// simulator and reports violations.
package replicatest

import (
	"fmt"

	"logbook/engine/sim"
)

// TestDesign tests a custom replication or election implementation in the simulator, with crashes, network partitions,
// message loss, slow links and disk errors. It runs seeds 1 to n, with both AllInSync and Quorum acknowledgements and
// with failovers triggered by command, and checks the guarantees in sim.Promises. The error describes the first
// violation and the minimal steps that reproduce it.
func TestDesign(d sim.Design, n int) error {
	for seed := uint64(1); seed <= uint64(n); seed++ {
		for _, acks := range []string{"all", "quorum"} {
			plan := sim.Plan(sim.Config{Seed: seed, Controller: "manual", Acks: acks, Faults: sim.AllFaults})
			r, err := sim.RunDesign(plan, d)
			if err != nil {
				return err
			}
			if len(r.Violations) == 0 {
				continue
			}
			if small, err := sim.ShrinkDesign(plan, d); err == nil {
				r = small
			}
			return fmt.Errorf("the simulation found a violation with seed %d, acks %s: %s; steps that led to it:\n%v", seed, acks, r.Violations[0], r.Schedule.Steps)
		}
	}
	return nil
}
