package service

import (
	"logbook/engine/controller"
	"logbook/engine/replica"
)

// Quorum calls done with this broker's view of the metadata quorum, plus each voter's lag as reported by the active
// controller. The status is nil if the cluster does not use the quorum controller.
func (s *Service) Quorum(done func(*controller.QuorumStatus)) {
	at := s.ControllerID()
	s.control.localQuorum(func(q *controller.QuorumStatus) {
		if q == nil || at == replica.None || at == s.cfg.ID {
			done(q)
			return
		}
		s.calls.call(s.cfg.ProbeTimeout, at, func(id uint64) PeerMessage { return QuorumRequest{id} }, func(m PeerMessage, err error) {
			if r, ok := m.(QuorumResponse); ok && err == nil {
				q.Lag = r.Lag
			}
			done(q)
		})
	})
}
