package service

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"logbook/engine/controller"
	"logbook/engine/internal/migrate/legacydata"
	"logbook/engine/internal/schedule"
	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// This file migrates legacy data directories, which have no metadata log, at startup. With the Raft-based controller,
// a broker leaves its directory unchanged until the controller quorum has formed. The broker then asks the controller
// to add each of its topics to the metadata log. The most up-to-date replica of each partition becomes the leader.

// adoption is the pending migration of a legacy directory's topics into the metadata log.
type adoption struct {
	*legacydata.Inventory
	s       *Service
	problem string // the last error logged, to avoid repeating it
}

// migrate upgrades a legacy data directory to the current layout. With the Raft-based controller, the upgrade needs a
// running quorum, so migrate only records the pending work in d.adoption.
//
// If the directory belongs to another broker or has lost its metadata, migrate returns an error and changes nothing.
func (d *dataDir) migrate() error {
	if err := cmp.Or(checkForeign(d.fs, d.path), checkOwner(d.fs, d.path, d.s.cfg.ID, nil)); err != nil {
		return err
	}
	legacy := d.s.cfg.firstLayout()
	if d.s.cfg.kind.RaftLog {
		if left, err := legacy.Inventory(); left != nil || err != nil {
			d.adoption = &adoption{Inventory: left, s: d.s}
			return err
		}
	}
	if err := legacydata.Migrate(legacy); err != nil {
		return err
	}
	return d.checkMetadataPresent(nil)
}

func (c *Config) firstLayout() legacydata.Directory {
	d := legacydata.Directory{Path: c.Data, ID: c.ID, Brokers: c.Brokers, Log: c.Log}
	if c.kind.ManualFailover || c.kind.RaftLog {
		d.Controller = c.Brokers[0]
	}
	return d
}

// adoptEvery is the retry interval of the migration.
const adoptEvery = 100 * time.Millisecond

// adoptNext adds one more topic from the legacy directory to the metadata log and reschedules itself. When all topics
// are added, it removes the legacy files.
func (a *adoption) adoptNext() {
	image := a.s.Image()
	decided := func(name string) bool { return image.Topic(name) != nil || image.Deleted(name) != nil }
	for _, t := range a.Topics {
		if !decided(t.Record.Name) {
			a.adoptTopic(t, func(err error) {
				if err != nil && err.Error() != a.problem {
					a.problem = err.Error()
					a.s.logger.Info("migration of a topic from the legacy layout is waiting for the cluster", "topic", t.Record.Name, "reason", err)
				}
				a.s.afterUnlessClosed(adoptEvery, a.adoptNext)
			})
			return
		}
	}
	if slices.ContainsFunc(a.Logs, func(p Partition) bool { return !decided(p.Topic) }) {
		// Some local logs belong to topics that another broker has yet to register with the controller. Check again later.
		a.s.afterUnlessClosed(adoptEvery, a.adoptNext)
		return
	}
	a.s.runAsync(func() {
		if err := a.s.cfg.firstLayout().RemoveOldFiles(); err != nil {
			a.s.logger.Warn("cannot remove the files of the legacy layout; will retry at the next start", "error", err)
		}
	})
}

// adoptTopic registers a topic from a legacy data directory with the controller. It first asks all replicas for their
// log end offsets, so that it can make the most up-to-date ones the leaders.
func (a *adoption) adoptTopic(t legacydata.Topic, done func(error)) {
	parts := map[BrokerID][]Partition{}
	for p, replicas := range t.Replicas {
		for _, id := range replicas {
			parts[id] = append(parts[id], Partition{Topic: t.Record.Name, ID: p})
		}
	}
	brokers := slices.Sorted(maps.Keys(parts))
	ask := func(id BrokerID, answer func([]ReplicaReport, error)) { a.s.requestReports(id, parts[id], answer) }
	schedule.Gather(brokers, ask, func(answers [][]ReplicaReport, failures []error) {
		if err := errors.Join(failures...); err != nil {
			done(err)
			return
		}
		report := func(id BrokerID, p Partition) ReplicaReport {
			return answers[slices.Index(brokers, id)][slices.Index(parts[id], p)]
		}
		next := topicAdoption{Record: t.Record}
		for p, replicas := range t.Replicas {
			assigned, err := initialAssignment(replicas, func(id BrokerID) ReplicaReport { return report(id, Partition{Topic: t.Record.Name, ID: p}) })
			if err != nil {
				done(fmt.Errorf("migrating a legacy topic: cannot choose a leader for partition %d: %w", p, err))
				return
			}
			next.Assignments = append(next.Assignments, assigned)
		}
		a.s.submitCommand(Command{AdoptTopic: &next}, func(_ controller.FailoverResult, err error) { done(err) })
	})
}

// initialAssignment makes the most up-to-date replica the leader and the only member of the ISR.
func initialAssignment(replicas []BrokerID, report func(BrokerID) ReplicaReport) (replica.Assignment, error) {
	a := replica.Assignment{Version: 1, Replicas: replicas}
	var best ReplicaReport
	for _, id := range replicas {
		r := report(id)
		if !r.Usable {
			continue
		}
		if a.Leader == replica.None || r.LastEpoch > best.LastEpoch || r.LastEpoch == best.LastEpoch && r.LogEndOffset > best.LogEndOffset {
			a.Leader, best = id, r
		}
		a.LeaderEpoch = max(a.LeaderEpoch, r.LastEpoch+1)
	}
	if a.Leader == replica.None {
		return a, fmt.Errorf("none of the brokers %v has a usable log; the first of them reports: %s", replicas, report(replicas[0]).Problem)
	}
	a.ISR = []BrokerID{a.Leader}
	return a, nil
}

// topicAdoption is the controller command that adds a topic with existing logs to the metadata.
type topicAdoption struct {
	Record      metadata.TopicRecord `json:"topic"`
	Assignments []replica.Assignment `json:"partitions"`
}

// Records returns the metadata records that create the topic, or none if a topic with that name exists or existed.
func (t topicAdoption) Records(image *metadata.Image) ([]metadata.Record, error) {
	if image.Topic(t.Record.Name) != nil || image.Deleted(t.Record.Name) != nil {
		return nil, nil
	}
	out := []metadata.Record{{Topic: &t.Record}}
	for p, a := range t.Assignments {
		if !image.Usable(a.Leader) {
			return nil, unavailable("broker %d must lead partition %d, but is still fenced or unregistered", a.Leader, p)
		}
		out = append(out, controller.Assigned(t.Record.ID, Partition{Topic: t.Record.Name, ID: p}, a))
	}
	return out, nil
}
