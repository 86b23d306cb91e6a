package grade

import (
	"fmt"
	"slices"
)

// Partition is the replication state of a partition.
type Partition struct {
	Replicas, ISR []int // broker ids
	MinISR        int
}

// SafeToStop checks a rule for rolling restarts: a broker may stop unless it is in an ISR that would be left below its
// minimum. It tries every ISR and minimum of one and of two partitions, on four brokers.
func SafeToStop(safe func(broker int, partitions []Partition) bool) (err error) {
	var last lastCall
	defer last.catch(&err)

	states := func(replicas ...int) (all []Partition) {
		for members := 1<<len(replicas) - 1; members > 0; members-- {
			isr := slices.DeleteFunc(slices.Clone(replicas), func(id int) bool { return members>>slices.Index(replicas, id)&1 == 0 })
			for _, minimum := range []int{2, 1, 3} {
				all = append(all, Partition{replicas, isr, minimum})
			}
		}
		return all
	}
	clusters := [][]Partition{}
	for _, a := range states(1, 2, 3) {
		clusters = append(clusters, []Partition{a})
	}
	for _, a := range states(1, 2, 3) {
		for _, b := range states(4, 3, 2) {
			clusters = append(clusters, []Partition{a, b})
		}
	}
	for _, partitions := range clusters {
		for broker := 1; broker <= 4; broker++ {
			var copies []Partition
			for _, p := range partitions {
				copies = append(copies, Partition{slices.Clone(p.Replicas), slices.Clone(p.ISR), p.MinISR})
			}
			needed := slices.IndexFunc(partitions, func(p Partition) bool { return slices.Contains(p.ISR, broker) && len(p.ISR) <= p.MinISR })
			last.trace("safeToStop(%d, %+v)", broker, partitions)
			switch got := safe(broker, copies); {
			case got && needed >= 0:
				return fmt.Errorf("safeToStop(%d, %+v) = true, but partition %d would have too few in-sync replicas", broker, partitions, needed)
			case !got && needed < 0:
				return fmt.Errorf("safeToStop(%d, %+v) = false, but no partition needs that broker, and the upgrade would wait", broker, partitions)
			}
		}
	}
	return nil
}
