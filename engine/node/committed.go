package node

import (
	"logbook/engine/internal/fault"
	"logbook/engine/replica"
)

// This file supports a follower's refusal to truncate committed records that its leader lacks
// (replica.Config.KeepCommitted).
//
// A repair can shorten a log, and whoever applied it has accepted that. The metadata has no record
// of a repair, so a leader says in its responses that it knows of none (replica.Message.Intact).
// Its followers remember when it does not say so, because they may lead next, with the same log.

func (d *replicaDriver) markIntact(m replica.Message) replica.Message {
	switch {
	case d.everRepaired.Load():
	case m.Kind == replica.Frames:
		m.Intact = true
	case m.Kind == replica.Diverging || m.Reason == replica.OutOfRange:
		d.mu.Lock()
		defer d.mu.Unlock()
		m.Intact = d.resyncs[m.To].lastEpoch >= d.repairEpoch
	}
	return m
}

// recordIntact notes the Intact field of a response from the leader. d.mu must be held.
func (d *replicaDriver) recordIntact(m replica.Message) {
	if m.LeaderEpoch != d.machine.LeaderEpoch() {
		return
	}

	d.leaderIntact = m.Intact
	if !m.Intact && (m.Kind == replica.Frames || m.Kind == replica.Diverging) {
		d.repairEpoch = m.LeaderEpoch
	}
}

// logRefusedTruncation logs, once per leader epoch, that a response has made this follower pause.
func (d *replicaDriver) logRefusedTruncation(m replica.Message) {
	if !m.Intact || m.Kind == replica.Frames {
		return
	}

	d.mu.Lock()
	problem := d.machine.Status().Problem
	isNew := fault.Is[*replica.CommittedError](problem) && !d.refusalLogged
	d.refusalLogged = d.refusalLogged || isNew
	d.mu.Unlock()
	if !isNew {
		return
	}

	err := d.node.wrapError(d.partition, problem)
	d.node.logger.Error("refusing to truncate committed records",
		"broker", d.node.opt.ID, "partition", d.partition, "error", err)
	d.observe(Kept, Event{LeaderEpoch: m.LeaderEpoch, Err: err})
}
