// Package replicatest (public API) tests custom replication logic (replica.Machine) and leader election policies
// (controller.Choice). It runs them in a simulated cluster and reports broken guarantees, such as lost records.
package replicatest

import (
	"fmt"

	"logbook/engine/sim"
)

// TestDesign tests the custom replication or election logic in d on a simulated cluster. It injects crashes, network
// partitions, message loss, slow links and disk errors, and triggers failovers by admin command. Each seed from 1 to n
// runs with both acks modes that wait for the ISR (replica.AllInSync and replica.Quorum).
//
// The error names the first broken guarantee (sim.Promises lists them) and the minimal steps that reproduce it.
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
			return fmt.Errorf("a guarantee was violated in simulation (seed %d, acks=%s): %s; steps to reproduce:\n%v", seed, acks, r.Violations[0], r.Schedule.Steps)
		}
	}
	return nil
}
