package quorum

import (
	"cmp"
	"slices"

	"logbook/engine/controller"
	"logbook/engine/replica"
)

// logReports holds the replicas' answers in an election.
type logReports map[replica.BrokerID]controller.ReportReply

func (l logReports) isReadable(id replica.BrokerID) bool {
	log, ok := l[id]
	return ok && log.Err == ""
}

func (l logReports) hasAnswered(id replica.BrokerID) bool {
	_, ok := l[id]
	return ok
}

// holdsNothing reports whether a log is known to be empty or missing. One that cannot be opened
// reports no offsets either, but may be full of records.
func (l logReports) holdsNothing(id replica.BrokerID) bool {
	return l[id].LogEndOffset == 0 && (l.isReadable(id) || l[id].LastEpoch < 0)
}

// needsRepair reports whether a running replica cannot read a log that may have records.
func (l logReports) needsRepair(id replica.BrokerID) bool {
	return l[id].Err != "" && !l.holdsNothing(id)
}

// best returns the replica with the most complete log, or None if no log is readable.
func (l logReports) best(a replica.Assignment) replica.BrokerID {
	var intact, repaired []replica.BrokerID
	for _, id := range slices.Concat(a.Origin, a.Replicas) { // a move does not change who wins a tie
		switch {
		case !l.isReadable(id) || l.mayHaveDiverged(a, id):
		case l[id].Repaired:
			repaired = append(repaired, id)
		default:
			intact = append(intact, id)
		}
	}

	inDoubt := func(id replica.BrokerID) bool { return !slices.Contains(intact, id) }
	if len(intact) > 0 && !slices.ContainsFunc(candidates(a), inDoubt) {
		return slices.MaxFunc(intact, l.compare)
	}

	// A repaired log has gaps, so its length counts only if it may have committed records that the
	// intact logs lack. It then leads just until one of them has caught up.
	isCandidate := func(id replica.BrokerID) bool { return slices.Contains(candidates(a), id) }
	repaired = slices.DeleteFunc(repaired, func(id replica.BrokerID) bool {
		return slices.ContainsFunc(intact, func(other replica.BrokerID) bool {
			return l[other].LogEndOffset > 0 && (isCandidate(other) || !isCandidate(id))
		})
	})

	all := slices.Concat(intact, repaired) // the first of equal logs wins
	if len(all) == 0 {
		return replica.None
	}
	return slices.MaxFunc(all, l.compare)
}

// mayHaveDiverged reports whether a log that is not a candidate's would win by its epoch, although
// a later leader may have committed older records that it lacks (figure 8 of the Raft paper). A
// Raft leader prevents that by writing an entry in its own term; a partition's leader does not.
func (l logReports) mayHaveDiverged(a replica.Assignment, id replica.BrokerID) bool {
	newest := int32(-1)
	for _, other := range candidates(a) {
		if l.isReadable(other) && l[other].LogEndOffset > 0 {
			newest = max(newest, l[other].LastEpoch)
		}
	}

	lastLed := a.LeaderEpoch - 1 // the current epoch has no leader
	return newest >= 0 && newest < l[id].LastEpoch && l[id].LastEpoch < lastLed
}

// compare orders logs as Raft does: by the leader epoch of the last record, then by log end offset. If either
// log is empty, only the end offsets are compared. A log emptied by retention held only committed records, so it
// cannot have diverged.
func (l logReports) compare(x, y replica.BrokerID) int {
	a, b := l[x], l[y]
	if a.LastEpoch < 0 || b.LastEpoch < 0 {
		return cmp.Compare(a.LogEndOffset, b.LogEndOffset)
	}
	return cmp.Or(cmp.Compare(a.LastEpoch, b.LastEpoch), cmp.Compare(a.LogEndOffset, b.LogEndOffset))
}
