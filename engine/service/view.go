package service

import (
	"slices"
	"time"

	"logbook/engine/controller"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
)

// view is the metadata that the controller has published. Readers load it without a lock.
type view struct {
	image        *metadata.Image
	brokers      []BrokerID // ascending
	alive        map[BrokerID]bool
	controllerID BrokerID // the active controller, or None
	// applied is the last metadata log index that this broker has applied.
	applied uint64
	problem string // why this broker does not take part in the cluster; empty if it does
	left    bool   // the controlled shutdown is complete
	// retired is true once this broker has been fenced during a controlled shutdown. Its replicas then stop fetching.
	retired bool
}

// Image returns this broker's current snapshot of the cluster metadata.
func (s *Service) Image() *metadata.Image { return s.view.Load().image }

// ControllerID returns the ID of the active controller. It returns 0 if that is unknown, or if the cluster runs
// without a central controller, in which case any broker accepts admin requests.
func (s *Service) ControllerID() BrokerID { return s.view.Load().controllerID }

// AppliedIndex returns the index of the last metadata log entry that this broker has applied.
func (s *Service) AppliedIndex() uint64 { return s.view.Load().applied }

// QuorumProblem returns the reason why this broker cannot join the cluster, or "" if there is none.
func (s *Service) QuorumProblem() string { return s.view.Load().problem }

// publishView makes the controller's current state visible to readers.
func (d *controllerDriver) publishView() {
	v := &view{image: d.machine.Image(), left: d.machine.Left(), controllerID: d.machine.ControllerID(), applied: d.machine.Applied()}
	if c, ok := d.machine.(interface{ Problem() string }); ok {
		v.problem = c.Problem()
	}
	if q, ok := d.machine.(controller.QuorumReporter); ok {
		if d.s.ClusterID() == "" {
			if status := q.Quorum(); status.Formed {
				id := status.Cluster.String()
				d.s.dir.clusterID.Store(&id)
			}
		}
	}
	self, _ := v.image.Broker(d.s.cfg.ID)
	v.retired = d.leaving.Load() && self.Fenced
	old := d.s.view.Load()
	if old == nil || !d.viewUnchanged(old, v) {
		v.alive = map[BrokerID]bool{}
		if old == nil || old.image != v.image {
			v.brokers = d.updateMembers(v.image)
		} else {
			v.brokers = old.brokers
		}
		for _, id := range v.brokers {
			v.alive[id] = d.isAlive(id)
		}
		d.s.view.Store(v)
	}
	if old != nil && v.image.Lost(old.image) {
		d.s.shares.closeDeletedTopics()
		d.s.groups.TopicsDeleted()
	}
	if c, ok := d.machine.(interface{ CurrentUntil() time.Time }); ok {
		d.s.maintainer.currentUntil.Store(new(c.CurrentUntil())) // after the view that it applies to
	}
	if old != nil {
		d.s.maintainer.maintainIfUrgent(old.image, v.image)
	}
	var next *time.Time
	if t := d.machine.Next(); !t.IsZero() {
		next = &t
	}
	previous := d.nextTick.Swap(next)
	if d.s.cfg.Wake != nil && next != nil && (previous == nil || next.Before(*previous)) {
		d.s.cfg.Wake()
	}
}

// updateMembers passes the addresses of dynamically added brokers to Config.AddPeer, and returns the IDs of all brokers.
func (d *controllerDriver) updateMembers(image *metadata.Image) []BrokerID {
	all := image.Members(d.s.cfg.Brokers)
	for _, id := range all {
		if r, _ := image.Broker(id); r.Address != "" && id != d.s.cfg.ID && d.s.cfg.AddPeer != nil {
			d.s.cfg.AddPeer(id, r.Address)
		}
	}
	return all
}

// isAlive reports whether the controller considers a broker alive.
func (d *controllerDriver) isAlive(id BrokerID) bool { return id == d.s.cfg.ID || d.machine.Alive(id) }

// viewUnchanged reports whether the new metadata snapshot v equals the old one. Broker liveness is read directly from
// the controller, because v.alive is not filled in yet.
func (d *controllerDriver) viewUnchanged(old, v *view) bool {
	return old.image == v.image && old.left == v.left && old.controllerID == v.controllerID &&
		old.applied == v.applied && old.problem == v.problem && old.retired == v.retired &&
		!slices.ContainsFunc(old.brokers, func(id BrokerID) bool { return old.alive[id] != d.isAlive(id) })
}

// SyncMetadata calls done when this broker has applied all that the controller has committed or, without
// a central controller, all that the other brokers have announced.
//
// It submits an empty change of a group's settings.
// That writes nothing, whether or not the group exists, because the controller makes a record only
// if a setting would differ. It still waits, because the response to every command carries the
// controller's position in the metadata log, and the command completes only when this broker has
// reached that position, or after the request timeout.
//
// Errors: NotCoordinator, Unavailable.
func (s *Service) SyncMetadata(done func(error)) {
	s.ChangeGroup(controller.GroupSettingsChange{Group: "any"}, func(err error) {
		if fault.Is[*controller.AgreementError](err) {
			err = nil // this kind of controller refuses the change, but only after its queued updates
		}
		done(err)
	})
}
