package service

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// logClusterChanges logs the elections, fencing and ISR changes between two metadata snapshots.
func (d *controllerDriver) logClusterChanges(old, next *view) {
	// Stay quiet while catching up with the metadata log, to avoid logging old events.
	if old == next || len(next.brokers) == 1 || !d.s.CaughtUp() || !d.s.events.Enabled(context.Background(), slog.LevelWarn) {
		return
	}
	if next.controllerID != old.controllerID && next.controllerID != replica.None {
		d.s.events.Info("active controller elected", "broker", d.s.cfg.ID, "controller", next.controllerID)
	}
	for _, id := range next.brokers {
		was, _ := old.image.Broker(id)
		now, _ := next.image.Broker(id)
		switch {
		case now.Fenced && !was.Fenced && was.BrokerEpoch > 0:
			d.s.events.Warn("broker fenced", "broker", d.s.cfg.ID, "peer", id, "restarted", now.BrokerEpoch != was.BrokerEpoch)
		case was.Fenced && !now.Fenced:
			d.s.events.Info("broker unfenced", "broker", d.s.cfg.ID, "peer", id)
		case old.alive[id] && !next.alive[id] && !now.Fenced:
			d.s.events.Warn("broker unreachable", "broker", d.s.cfg.ID, "peer", id)
		case !old.alive[id] && next.alive[id]:
			d.s.events.Info("broker reachable", "broker", d.s.cfg.ID, "peer", id)
		}
	}
	if old.image == next.image {
		return
	}
	for _, r := range old.image.Diff(next.image) {
		if p := r.Partition; p != nil && (next.controllerID == d.s.cfg.ID || slices.Contains(p.Assignment.Replicas, d.s.cfg.ID)) {
			d.logPartitionChange(old.image.Topic(p.Topic), p)
		}
	}
}

func (d *controllerDriver) logPartitionChange(old *metadata.Topic, r *metadata.PartitionRecord) {
	if old == nil || old.ID != r.TopicID || r.Partition >= len(old.Partitions) {
		return // the partition is new, so there is no change to log
	}
	was, now := old.Partitions[r.Partition], r.Assignment
	log := func(level slog.Level, message string, attrs ...any) {
		common := []any{"broker", d.s.cfg.ID, "partition", Partition{Topic: r.Topic, ID: r.Partition}.String(), "epoch", now.LeaderEpoch, "isr", now.ISR}
		d.s.events.Log(context.Background(), level, message, append(common, attrs...)...)
	}
	switch {
	case now.Leader == replica.None:
		log(slog.LevelError, "partition has no leader", "eligible", now.Eligible, "restarted", now.Restarted)
	case now.Leader != was.Leader:
		log(slog.LevelInfo, "partition leader elected", "leader", now.Leader, "unclean", now.UncleanEpoch > was.LeaderEpoch)
	case slices.ContainsFunc(was.ISR, func(id BrokerID) bool { return !slices.Contains(now.ISR, id) }):
		log(slog.LevelWarn, "ISR shrank", "leader", now.Leader, "previous_isr", was.ISR)
	case len(now.ISR) > len(was.ISR):
		log(slog.LevelInfo, "ISR expanded", "leader", now.Leader, "previous_isr", was.ISR)
	}
}

// outageReminder is the interval at which a lasting loss of the quorum is logged again.
const outageReminder = time.Minute

// logOutage logs that this broker has had no active controller for longer than an election takes.
func (d *controllerDriver) logOutage() {
	now, problem := d.s.now(), d.s.ControllerProblem()
	// Log an outage only after two broker session timeouts.
	grace := 2 * d.s.cfg.sessionTimeout()
	if !d.s.CaughtUp() {
		grace *= 5 // wait longer at startup, because the other brokers may be starting too
	}
	switch {
	case d.leaving.Load():
	case problem == "":
		if !d.outageLogged.IsZero() {
			d.s.events.Info("controller quorum restored", "broker", d.s.cfg.ID, "outage", now.Sub(d.outageSince).Round(time.Millisecond).String())
		}
		d.outageSince, d.outageLogged = time.Time{}, time.Time{}
	case d.outageSince.IsZero():
		d.outageSince = now
	case now.Sub(d.outageSince) >= grace && now.Sub(d.outageLogged) >= outageReminder:
		d.outageLogged = now
		d.s.events.Warn("controller quorum lost", "broker", d.s.cfg.ID, "outage", now.Sub(d.outageSince).Round(time.Millisecond).String(), "reason", problem)
	}
}
