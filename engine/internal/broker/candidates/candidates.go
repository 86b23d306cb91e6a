// Package candidates lists the replicas that an election relies on. The rule that chooses among
// them is in controller/quorum/election.go.
package candidates

import (
	"slices"

	"logbook/engine/replica"
)

// All returns the replicas that had every committed record when they last replicated: the ISR, the
// eligible replicas (KIP-966) and the restarted ones. They are in replica order.
func All(a replica.Assignment) []replica.BrokerID {
	return slices.DeleteFunc(slices.Clone(a.Replicas), func(id replica.BrokerID) bool {
		return !Has(a, id)
	})
}

// Has reports whether a broker is among [All].
func Has(a replica.Assignment, id replica.BrokerID) bool {
	return slices.Contains(a.ISR, id) || slices.Contains(a.Eligible, id) ||
		slices.Contains(a.Restarted, id)
}

// Trusted returns the candidates that should still have every committed record, because no restart
// can have cost them unsynced writes.
func Trusted(a replica.Assignment) []replica.BrokerID {
	return slices.DeleteFunc(All(a), func(id replica.BrokerID) bool {
		return slices.Contains(a.Restarted, id)
	})
}
