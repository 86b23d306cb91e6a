package service

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// logClusterChanges logs the elections, fencing and ISR changes between two metadata snapshots. It runs on the
// controller's event loop.
func (s *Service) logClusterChanges(old, next *view) {
	// Stay quiet while catching up with the metadata log, to avoid logging old events.
	if old == next || len(next.brokers) == 1 || !s.CaughtUp() || !s.events.Enabled(context.Background(), slog.LevelWarn) {
		return
	}
	if next.controllerID != old.controllerID && next.controllerID != replica.None {
		s.events.Info("active controller elected", "broker", s.cfg.ID, "controller", next.controllerID)
	}
	for _, id := range next.brokers {
		was, _ := old.image.Broker(id)
		now, _ := next.image.Broker(id)
		switch {
		case now.Fenced && !was.Fenced && was.BrokerEpoch > 0:
			s.events.Warn("broker fenced", "broker", s.cfg.ID, "peer", id, "restarted", now.BrokerEpoch != was.BrokerEpoch)
		case was.Fenced && !now.Fenced:
			s.events.Info("broker unfenced", "broker", s.cfg.ID, "peer", id)
		case old.alive[id] && !next.alive[id] && !now.Fenced:
			s.events.Warn("broker unreachable", "broker", s.cfg.ID, "peer", id)
		case !old.alive[id] && next.alive[id]:
			s.events.Info("broker reachable", "broker", s.cfg.ID, "peer", id)
		}
	}
	if old.image == next.image {
		return
	}
	for _, r := range old.image.Diff(next.image) {
		if p := r.Partition; p != nil && (next.controllerID == s.cfg.ID || slices.Contains(p.Assignment.Replicas, s.cfg.ID)) {
			s.logPartitionChange(old.image.Topic(p.Topic), p)
		}
	}
}

func (s *Service) logPartitionChange(old *metadata.Topic, r *metadata.PartitionRecord) {
	if old == nil || old.ID != r.TopicID || r.Partition >= len(old.Partitions) {
		return // the partition is new, so there is no change to log
	}
	was, now := old.Partitions[r.Partition], r.Assignment
	log := func(level slog.Level, message string, attrs ...any) {
		common := []any{"broker", s.cfg.ID, "partition", Partition{Topic: r.Topic, ID: r.Partition}.String(), "epoch", now.LeaderEpoch, "isr", now.ISR}
		s.events.Log(context.Background(), level, message, append(common, attrs...)...)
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

// logOutage logs that this broker has had no active controller for longer than an election takes. It runs on the controller's event loop.
func (s *Service) logOutage() {
	now, problem := s.now(), s.ControllerProblem()
	// Log an outage only after two broker session timeouts.
	grace := 2 * s.sessionTimeout()
	if !s.CaughtUp() {
		grace *= 5 // wait longer at startup, because the other brokers may be starting too
	}
	switch {
	case s.leaving.Load():
	case problem == "":
		if !s.outageLogged.IsZero() {
			s.events.Info("controller quorum restored", "broker", s.cfg.ID, "outage", now.Sub(s.outageSince).Round(time.Millisecond).String())
		}
		s.outageSince, s.outageLogged = time.Time{}, time.Time{}
	case s.outageSince.IsZero():
		s.outageSince = now
	case now.Sub(s.outageSince) >= grace && now.Sub(s.outageLogged) >= outageReminder:
		s.outageLogged = now
		s.events.Warn("controller quorum lost", "broker", s.cfg.ID, "outage", now.Sub(s.outageSince).Round(time.Millisecond).String(), "reason", problem)
	}
}
