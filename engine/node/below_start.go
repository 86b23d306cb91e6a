package node

// DeleteBelowStart frees the segments below a replica's log start offset. A follower has one if it
// adopted that offset before it rolled the segment. It skips replicas whose log is not open.
func (n *Node) DeleteBelowStart(p Partition) error {
	d, err := n.lookupOpen(p)
	if err != nil {
		return nil
	}
	return d.log.DeleteBelowStart()
}
