package controller

import (
	"fmt"
	"slices"

	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// checkReplication validates a replication factor against the number of brokers.
func checkReplication(replication int, brokers []replica.BrokerID) error {
	if replication < 1 || replication > len(brokers) {
		return &BrokerError{fmt.Sprintf("invalid replication factor %d: must be from 1 to the number of brokers (%d)", replication, len(brokers))}
	}
	return nil
}

// Place assigns replicas round-robin: partition p is led by the p-th broker in id order, wrapping around, and the next
// brokers are its followers. Three brokers with replication factor 2 yield [1 2], [2 3], [3 1]. The result is stored
// when the topic is created.
func Place(brokers []replica.BrokerID, partitions, replication int) ([]replica.Assignment, error) {
	return PlaceInRacks(brokers, partitions, replication, noRacks)
}

func noRacks(replica.BrokerID) string { return "" }

// Replicas is an explicit replica assignment: the brokers of each partition, preferred leader first. Nil selects
// automatic placement.
type Replicas [][]replica.BrokerID

// place returns the initial assignments of partitions [from, to).
//
// Errors: *BrokerError.
func (r Replicas) place(brokers []replica.BrokerID, from, to, replication int, rack func(replica.BrokerID) string) ([]replica.Assignment, error) {
	if r == nil {
		all, err := PlaceInRacks(brokers, to, replication, rack)
		if err != nil {
			return nil, err
		}
		return all[from:], nil
	}
	if len(r) != to-from {
		return nil, &BrokerError{fmt.Sprintf("the replica assignment lists %d partitions, expected %d", len(r), to-from)}
	}
	out := make([]replica.Assignment, len(r))
	for i, ids := range r {
		if len(ids) == 0 {
			return nil, &BrokerError{"the replica assignment lists no brokers for a partition"}
		}
		for k, id := range ids {
			if slices.Contains(ids[:k], id) || !slices.Contains(brokers, id) {
				return nil, &BrokerError{fmt.Sprintf("invalid replica assignment %v: ids must be unique and name registered nodes with the broker role", ids)}
			}
		}
		out[i] = initialAssignment(ids)
	}
	return out, nil
}

// initialAssignment returns an assignment in which all replicas are in sync and the first one leads.
func initialAssignment(ids []replica.BrokerID) replica.Assignment {
	return replica.Assignment{Version: 1, Leader: ids[0], LeaderEpoch: 0, Replicas: ids, ISR: slices.Sorted(slices.Values(ids))}
}

// PlaceInRacks assigns replicas with rack awareness: it spreads each partition's replicas over as many racks as
// possible, and rotates leaders across racks. A broker without a rack counts as a rack of its own.
func PlaceInRacks(brokers []replica.BrokerID, partitions, replication int, rack func(replica.BrokerID) string) ([]replica.Assignment, error) {
	if err := checkReplication(replication, brokers); err != nil {
		return nil, err
	}
	order := interleaveRacks(brokers, rack)
	out := make([]replica.Assignment, partitions)
	for p := range out {
		out[p] = initialAssignment(pickAcrossRacks(order, p, replication, rack))
	}
	return out, nil
}

// interleaveRacks orders brokers so that racks alternate: the first broker of each rack, then the second of each, and so on.
func interleaveRacks(brokers []replica.BrokerID, rack func(replica.BrokerID) string) []replica.BrokerID {
	sorted := slices.Sorted(slices.Values(brokers))
	nth := map[replica.BrokerID]int{} // each broker's index among the brokers of its rack
	seen := map[string]int{}
	for _, id := range sorted {
		if r := rack(id); r != "" {
			nth[id] = seen[r]
			seen[r]++
		}
	}
	slices.SortStableFunc(sorted, func(a, b replica.BrokerID) int { return nth[a] - nth[b] })
	return sorted
}

// pickAcrossRacks picks n brokers from the list, beginning at startIndex and wrapping around. It prefers brokers in
// racks that it has not used yet.
func pickAcrossRacks(brokers []replica.BrokerID, startIndex, n int, rack func(replica.BrokerID) string) []replica.BrokerID {
	var ids []replica.BrokerID
	used := map[string]bool{}
	for again := range 2 {
		for i := range brokers {
			id := brokers[(startIndex+i)%len(brokers)]
			r := rack(id)
			if len(ids) < n && !slices.Contains(ids, id) && (r == "" || !used[r] || again == 1) {
				ids = append(ids, id)
				used[r] = true
			}
		}
	}
	return ids
}

// PlaceAlive assigns replicas to a range of new partitions, [from, to), and keeps fenced brokers out of the ISR and
// leadership. Placement is rack-aware by default; explicitReplicas overrides it.
//
// Errors: *BrokerError, *NoEligibleReplicaError.
func PlaceAlive(
	image *metadata.Image, brokers []replica.BrokerID, name string, from, to, replication int, explicitReplicas Replicas,
) ([]replica.Assignment, error) {
	// Skip brokers that have never registered, because they may turn out to be dedicated controllers.
	brokers = slices.DeleteFunc(slices.Clone(brokers), func(id replica.BrokerID) bool {
		r, _ := image.Broker(id)
		return r.BrokerEpoch == 0 || !r.Role.Stores()
	})
	rack := func(id replica.BrokerID) string {
		r, _ := image.Broker(id)
		return r.Rack
	}
	placed, err := explicitReplicas.place(brokers, from, to, replication, rack)
	if err != nil {
		return nil, err
	}
	if explicitReplicas == nil {
		avoidOfflinePlacement(image, placed, interleaveRacks(brokers, rack), rack)
	}
	for i := range placed {
		a := &placed[i]
		a.ISR = slices.DeleteFunc(a.ISR, func(id replica.BrokerID) bool { return !image.Usable(id) })
		if a.Leader = nextLeader(image, *a, replica.None); a.Leader == replica.None {
			return nil, &NoEligibleReplicaError{Partition: Partition{Topic: name, ID: from + i}}
		}
	}
	return placed, nil
}

// avoidOfflinePlacement picks new replicas for each partition that was placed only on fenced brokers, so that it can
// have a leader. It spreads these partitions round-robin over the unfenced brokers.
func avoidOfflinePlacement(image *metadata.Image, placed []replica.Assignment, brokers []replica.BrokerID, rack func(replica.BrokerID) string) {
	if !slices.ContainsFunc(brokers, image.Usable) {
		return
	}
	next := 0
	for i := range placed {
		if slices.ContainsFunc(placed[i].Replicas, image.Usable) {
			continue
		}
		for !image.Usable(brokers[next%len(brokers)]) {
			next++
		}
		placed[i] = initialAssignment(pickAcrossRacks(brokers, next, len(placed[i].Replicas), rack))
		next++
	}
}

// ReplicasByBroker groups new partitions by the brokers that must create their replicas. It returns the sorted broker
// ids and each broker's partition numbers. assignments[i] belongs to partition firstPartition+i, and the brokersOf
// function selects the brokers from an assignment.
func ReplicasByBroker(
	firstPartition int, assignments []replica.Assignment, brokersOf func(replica.Assignment) []replica.BrokerID,
) (brokers []replica.BrokerID, parts map[replica.BrokerID][]int) {
	parts = map[replica.BrokerID][]int{}
	for i, a := range assignments {
		for _, b := range brokersOf(a) {
			if parts[b] == nil {
				brokers = append(brokers, b)
			}
			parts[b] = append(parts[b], firstPartition+i)
		}
	}
	slices.Sort(brokers)
	return brokers, parts
}
