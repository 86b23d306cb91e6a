package service

// keepsCommitted reports whether the leader of p must have every committed record of a log whose
// last record has the given epoch; see replica.Config.KeepCommitted.
func (s *Service) keepsCommitted(p Partition, lastEpoch int32) bool {
	if !s.cfg.kind.ReplacesReplicas || s.cfg.Design.Machine != nil {
		return false
	}

	// An epoch below the topic's first belongs to a deleted topic of the same name.
	t := s.Image().Topic(p.Topic)
	return t != nil && !t.EverDeferredFsync() && lastEpoch >= t.Epoch
}
