package service

import (
	"slices"

	"logbook/engine/replica"
)

// replaceIfRepaired has a repaired follower copied again once it has left the ISR. The quorum
// controller does that itself. It runs on the controller's event loop.
func (s *Service) replaceIfRepaired(p Partition) {
	if s.cfg.kind.ReplacesReplicas || s.isClosed() || !s.node.Repaired(p) {
		return
	}
	a, exists := s.Image().Assignment(p)
	if !exists || a.Leader == replica.None || a.Leader == s.cfg.ID || s.isElectable(a) {
		return // the next assignment calls this again
	}

	// This broker's metadata may be stale, so the leader has to confirm it.
	s.requestReports(a.Leader, []Partition{p}, func(reports []ReplicaReport, err error) {
		if err == nil && reports[0].leadsWithout(s.cfg.ID, a.LeaderEpoch) {
			s.control.Do(func() {
				s.replicas.Do([]Partition{p}, func() { s.recreateRepaired(p, a) })
			})
		}
		s.after(s.cfg.HealthEvery, func() { s.control.Do(func() { s.replaceIfRepaired(p) }) })
	})
}

func (s *Service) recreateRepaired(p Partition, a replica.Assignment) {
	if now, _ := s.Image().Assignment(p); s.node.Repaired(p) && now.Version == a.Version {
		s.recreateReplica(p, a)
	}
}

// leadsWithout reports whether this is a healthy leader in the epoch, with id outside its ISR.
func (r ReplicaReport) leadsWithout(id BrokerID, epoch int32) bool {
	leads := r.Role == replica.Leader && r.Usable && r.LeaderEpoch == epoch
	return leads && !slices.Contains(r.ISR, id)
}
