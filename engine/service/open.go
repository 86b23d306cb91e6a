package service

import (
	"errors"
	"fmt"
	"path/filepath"

	"logbook/engine/commitlog"
	"logbook/engine/internal/broker/access"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/loglimit"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/replica"
)

// Open opens a broker's data and recovers its replicas. Call Start next.
//
// Errors: configuration errors, *UndecidedDataError, *metadata.DamageError, *commitlog.LockedError.
func Open(cfg Config) (*Service, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	s := &Service{cfg: cfg, now: cfg.Log.Now, logger: cfg.Log.Logger}
	s.control.s, s.disk.s, s.maintainer.s = s, s, s
	s.dir = dataDir{s: s, fs: cfg.Log.FS, path: cfg.Data}
	s.calls = peerCalls{s: s, waiting: map[uint64]*peerCall{}}
	s.endpoints.byBroker = map[BrokerID]map[string]string{}
	s.events = loglimit.New(s.logger, s.now)
	s.access = access.Policy{Image: s.Image, SuperUsers: cfg.SuperUsers, OpenWithoutRules: cfg.OpenWithoutRules}
	s.timers.Wake = cfg.Wake
	s.shares = shareManager{s: s, partitions: map[Partition]map[string]*sharePartition{}}
	if err := cfg.Log.FS.MkdirAll(cfg.Data); err != nil {
		return nil, fmt.Errorf("service: creating the data directory: %w", err)
	}
	if err := s.dir.migrate(); err != nil {
		return nil, err
	}

	if err := s.control.open(); err != nil {
		return nil, err
	}
	image, store, storesFirst := s.control.machine.Image(), s.control.store, s.control.storesFirst()
	err = s.dir.checkMetadataPresent(image)
	if err == nil && !cfg.kind.RaftLog { // a Raft journal names its owner, which the controller has checked
		err = checkOwner(cfg.Log.FS, cfg.Data, cfg.ID, image)
	}
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	s.dir.writeIdentity()
	if on := image.ReplicasOn(cfg.ID); len(on) > 0 && !cfg.Role.Stores() {
		return nil, errors.Join(fmt.Errorf("service: broker %d still has replicas of %d partitions, for example %s, "+
			"so it cannot start as a dedicated controller; start it with both roles and run `logbook cluster drain %d`", cfg.ID, len(on), on[0], cfg.ID),
			store.Close())
	}

	logs := cfg.Log
	logs.Guard = filepath.Join(cfg.Data, metadata.LogName, commitlog.LockName)
	s.node, err = node.Open(node.Options{
		ID: cfg.ID, Dir: cfg.Data, Send: s.sendReplica, Propose: s.control.propose, Log: logs, Machine: cfg.Design.Machine, Go: cfg.Go, Wake: cfg.Wake,
		Observe: cfg.Observe, CatchUpRate: s.catchUpRate, Unsynced: s.flushPolicy, MinISR: s.minISR, LivenessClock: cfg.LivenessClock,
		Controller: cfg.kind, KeepCommitted: s.keepsCommitted,
		GroupCheck: &groupCheck{s: s, waiting: map[Partition]coordinator.LogEnd{}},
		Crashed:    !store.WasClosedCleanly(),
		Replica: replica.Config{
			MinInSync: cfg.MinInSync, LagTimeout: cfg.LagTimeout, UnreachableTimeout: cfg.UnreachableTimeout, WriteTimeout: cfg.WriteTimeout,
			Heartbeat: cfg.HealthEvery, Retry: cfg.HealthEvery / 2, Fenced: s.isFenced,
		},
	})
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	s.groups = coordinator.New(cfg.coordinatorConfig(s), coordinatorHost{s})
	s.dir.logOrphanedTopics(image)
	s.node.OpenReplicas(image.ReplicasOn(cfg.ID)...)
	if s.dir.adoption != nil {
		s.node.OpenReplicas(s.dir.adoption.Logs...)
	}
	if storesFirst {
		if err := s.dir.checkMetadataAge(image, store.Position()); err != nil {
			return nil, errors.Join(err, s.node.Close(), store.Close())
		}
	}

	// Remove the leftover files of deleted topics. This must follow opening the replicas, so that directories in use are
	// recognized and kept.
	for _, name := range image.AllDeleted() {
		if s.dir.findSuccessorLog(image.Deleted(name)) != "" {
			continue // this broker's copy of the metadata has yet to learn of the new topic
		}
		if err := s.node.RemoveLeftovers(name); err != nil {
			s.logger.Error("cannot remove the leftover files of a deleted topic", "topic", name, "error", err)
		}
	}
	if err := s.dir.removePredecessors(image); err != nil {
		return nil, errors.Join(err, s.node.Close(), store.Close())
	}
	s.suspectRestoredLogs(image)
	if storesFirst {
		s.dir.createMetadataMark(store.Position())
	}
	s.control.publishView()
	return s, nil
}
