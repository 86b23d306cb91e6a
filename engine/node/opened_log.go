package node

// OpenedLog is what a replica found on the disk when it opened its log.
type OpenedLog struct {
	EndOffset   int64
	LeaderEpoch int32 // the log's latest
	Adopted     bool  // Apache Kafka wrote the log, so its leader epochs are not the controller's
	// HighWatermark is the checkpointed one. If it is beyond EndOffset, the log has lost committed records.
	HighWatermark int64
}

// Opened returns the state in which a replica's log was opened, and false if it is not open.
func (n *Node) Opened(p Partition) (OpenedLog, bool) {
	d, err := n.lookupOpen(p)
	if err != nil {
		return OpenedLog{}, false
	}
	return d.opened, true
}
