package topic

// Identity tells a topic from earlier and later ones with the same name. A log sets the ID, the
// epochs or both. One that cannot recreate a topic sets neither.
type Identity struct {
	ID ID // zero if unknown
	// FirstEpoch is the leader epoch with which the topic was created, which is above every leader
	// epoch of a deleted topic with its name. It is 0 if unknown.
	FirstEpoch int32
	// LeaderEpoch is one that the topic is known to have reached. It is at least FirstEpoch.
	LeaderEpoch int32
}

// ReplacedBy reports whether current, which was looked up later, is another topic.
func (i Identity) ReplacedBy(current Identity) bool {
	var none ID
	return current.FirstEpoch > i.LeaderEpoch || current.ID != i.ID && current.ID != none && i.ID != none
}
