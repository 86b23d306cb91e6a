package controller

import (
	"slices"

	"logbook/engine/replica"
)

// Choice is a policy that picks a new leader for a partition whose leader has failed. reports has an entry for every
// other replica, reachable or not, in broker id order. The result is replica.None if no replica can lead.
//
// Any reachable ISR member is a safe choice, but followers that are ahead of the new leader must truncate their logs.
// If automatic truncation is disabled (replica.Config.Explicit), those followers stop replicating until an admin
// recovers them.
type Choice func(a replica.Assignment, reports []Report) replica.BrokerID

// Longest picks the reachable in-sync replica with the longest log, breaking ties by lowest id.
//
// Only ISR members are guaranteed to have every acknowledged record, however long another log is. Among them, the
// longest log also preserves the most unacknowledged records.
func Longest(a replica.Assignment, reports []Report) replica.BrokerID {
	best, end := replica.None, int64(-1)
	for _, r := range reports {
		if r.Err == nil && r.LogEndOffset > end && slices.Contains(a.ISR, r.Broker) {
			best, end = r.Broker, r.LogEndOffset
		}
	}
	return best
}

// Candidates returns the replicas that may lead, and why each of the others may not.
func Candidates(a replica.Assignment, reports []Report) (ids []replica.BrokerID, reasons map[replica.BrokerID]string) {
	reasons = map[replica.BrokerID]string{}
	for _, r := range reports {
		switch {
		case !slices.Contains(a.ISR, r.Broker):
			reasons[r.Broker] = "not in sync: it may lack acknowledged records"
		case r.Err != nil:
			reasons[r.Broker] = r.Err.Error()
		default:
			ids = append(ids, r.Broker)
		}
	}
	return ids, reasons
}
