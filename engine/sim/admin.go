package sim

import (
	"logbook/engine/controller"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// reassign asks the controller to move a partition to three consecutive brokers, starting at ID afterID+1 and wrapping
// around. If afterID is divisible by 3, it cancels the current reassignment instead, so that random schedules also test
// cancellation. The controller may reject either request.
func (w *world) reassign(p topic.Partition, afterID int) {
	var to []service.BrokerID
	for i := range min(3, len(w.brokers)) {
		to = append(to, service.BrokerID(1+(afterID+i)%len(w.brokers)))
	}
	if afterID%3 == 0 {
		to = nil
	}
	w.sendToControllers(func(s *service.Service) {
		s.Reassign(p, to, func(err error) {
			if err == nil {
				w.tracef("%s is reassigned to %v", p, to)
			}
		})
	})
}

// changeVoter asks the controller to add a broker to the Raft quorum or remove it. The controller may reject the
// request.
func (w *world) changeVoter(id int, kind controller.MemberChangeKind) {
	w.sendToControllers(func(s *service.Service) {
		s.ChangeMember(controller.MemberChange{Broker: service.BrokerID(id), Kind: kind}, func(err error) {
			if err == nil {
				w.tracef("broker %d: %s", id, kind)
			}
		})
	})
}

// sendToControllers calls fn on every broker that believes it is the active controller.
func (w *world) sendToControllers(fn func(*service.Service)) {
	for _, b := range w.brokers {
		if b.up && !b.paused && b.service.ControllerID() == service.BrokerID(b.id) {
			fn(b.service)
		}
	}
}
