package quorum

import (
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
