package node

// AssignedEpoch returns the last leader epoch that a replica's log shows a controller to have
// assigned. It returns 0 if the log is not open, or was adopted with Apache Kafka's epochs.
func (n *Node) AssignedEpoch(p Partition) int32 {
	d, err := n.lookupOpen(p)
	if err != nil || d.log.Adopted() {
		return 0
	}
	return d.log.LatestEpoch()
}
