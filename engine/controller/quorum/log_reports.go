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

func (l logReports) errors() map[replica.BrokerID]string {
	errs := map[replica.BrokerID]string{}
	for id, log := range l {
		errs[id] = log.Err
	}
	return errs
}

// best returns the replica with the most complete log, or None if no log is readable.
func (l logReports) best(a replica.Assignment) replica.BrokerID {
	var intact, repaired []replica.BrokerID
	for _, id := range a.Replicas {
		switch {
		case !l.isReadable(id):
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
