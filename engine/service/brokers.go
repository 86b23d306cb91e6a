package service

import (
	"slices"

	"logbook/engine/controller"
	"logbook/engine/metadata"
)

// BrokerStatus is this broker's view of one broker in the cluster.
type BrokerStatus struct {
	ID    BrokerID
	Alive bool
	Role  metadata.Role
	Rack  string // empty if no rack is configured
}

// Brokers lists the brokers that clients can connect to, sorted by ID. Dedicated controllers are omitted.
func (s *Service) Brokers() []BrokerStatus {
	return slices.DeleteFunc(s.Processes(), func(b BrokerStatus) bool { return !b.Role.Stores() })
}

// Processes lists all brokers of the cluster, by ascending id, including those that are only controllers.
func (s *Service) Processes() []BrokerStatus {
	v := s.view.Load()
	out := make([]BrokerStatus, 0, len(v.brokers))
	for _, id := range v.brokers {
		r, _ := v.image.Broker(id)
		if r.BrokerEpoch == 0 && id == s.cfg.ID {
			r.Role, r.Rack = s.cfg.Role, s.cfg.Rack
		}
		out = append(out, BrokerStatus{ID: id, Alive: v.alive[id], Role: r.Role, Rack: r.Rack})
	}
	return out
}

// ChangeMember adds or removes a broker, or changes whether it is a voter.
//
// Errors: BadRequest, wrapping *controller.MemberError or controller.ErrNoMembers; Unavailable.
func (s *Service) ChangeMember(change controller.MemberChange, done func(error)) {
	s.submitCommand(Command{ChangeMember: &change}, func(_ controller.FailoverResult, err error) { done(err) })
}

func (s *Service) isFenced(id BrokerID) bool {
	r, _ := s.Image().Broker(id)
	return r.Fenced
}
