package service

import (
	"slices"

	"logbook/engine/replica"
)

// replaceIfRepaired has a repaired follower copied again once it has left the ISR. The quorum
// controller does that itself.
func (d *controllerDriver) replaceIfRepaired(p Partition) {
	if d.s.cfg.kind.ReplacesReplicas || d.s.isClosed() || !d.s.node.Repaired(p) {
		return
	}
	a, exists := d.s.Image().Assignment(p)
	if !exists || a.Leader == replica.None || a.Leader == d.s.cfg.ID || d.s.isElectable(a) {
		return // the next assignment calls this again
	}

	// This broker's metadata may be stale, so the leader has to confirm it.
	d.s.requestReports(a.Leader, []Partition{p}, func(reports []ReplicaReport, err error) {
		if err == nil && reports[0].leadsWithout(d.s.cfg.ID, a.LeaderEpoch) {
			d.queueReplicaWork(p, func() {
				if now, _ := d.s.Image().Assignment(p); d.s.node.Repaired(p) && now.Version == a.Version {
					d.recreateReplica(p, a)
				}
			})
		}
		d.s.after(d.s.cfg.HealthEvery, func() { d.loop.Do(func() { d.replaceIfRepaired(p) }) })
	})
}

// leadsWithout reports whether this is a healthy leader in the epoch, with id outside its ISR.
func (r ReplicaReport) leadsWithout(id BrokerID, epoch int32) bool {
	leads := r.Role == replica.Leader && r.Usable && r.LeaderEpoch == epoch
	return leads && !slices.Contains(r.ISR, id)
}
