package service

import (
	"errors"
	"fmt"
	"path/filepath"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/loglimit"
	"logbook/engine/internal/fault"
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
	s := &Service{cfg: cfg, now: cfg.Log.Now, logger: cfg.Log.Logger, commands: map[uint64]func(controller.Done){}}
	s.control.Run, s.replicas.Run, s.replicas.create = s.runAsync, s.runAsync, s.createLogs
	s.calls.timers, s.calls.waiting = &s.timers, map[uint64]*peerCall{}
	s.events = loglimit.New(s.logger, s.now)
	s.timers.Wake = cfg.Wake
	s.shares = shareManager{s: s, partitions: map[Partition]map[string]*sharePartition{}}
	if err := cfg.Log.FS.MkdirAll(cfg.Data); err != nil {
		return nil, fmt.Errorf("service: creating the data directory: %w", err)
	}
	if err := s.migrate(); err != nil {
		return nil, err
	}
	opt := cfg.Log
	if err := s.openController(filepath.Join(cfg.Data, metadata.LogName), opt); err != nil {
		return nil, err
	}
	image := s.controller.Image()
	err = s.checkMetadataPresent(image)
	if err == nil && !cfg.kind.RaftLog { // a Raft journal names its owner, which the controller has checked
		err = checkOwner(cfg.Log.FS, cfg.Data, cfg.ID, image)
	}
	if err != nil {
		return nil, errors.Join(err, s.store.Close())
	}
	s.writeIdentity()
	if on := image.ReplicasOn(cfg.ID); len(on) > 0 && !cfg.Role.Stores() {
		return nil, errors.Join(fmt.Errorf("service: broker %d still has replicas of %d partitions, for example %s, "+
			"so it cannot start as a dedicated controller; start it with both roles and run `logbook cluster drain %d`", cfg.ID, len(on), on[0], cfg.ID),
			s.store.Close())
	}
	logs := cfg.Log
	logs.Guard = filepath.Join(cfg.Data, metadata.LogName, commitlog.LockName)
	s.node, err = node.Open(node.Options{
		ID: cfg.ID, Dir: cfg.Data, Send: s.sendReplica, Propose: s.propose, Log: logs, Machine: cfg.Design.Machine, Go: cfg.Go, Wake: cfg.Wake,
		Observe: cfg.Observe, CatchUpRate: s.catchUpRate, Unsynced: s.flushPolicy, MinISR: s.minISR, LivenessClock: cfg.LivenessClock,
		Controller: cfg.kind, KeepCommitted: s.keepsCommitted,
		Replica: replica.Config{
			MinInSync: cfg.MinInSync, LagTimeout: cfg.LagTimeout, UnreachableTimeout: cfg.UnreachableTimeout, WriteTimeout: cfg.WriteTimeout,
			Heartbeat: cfg.HealthEvery, Retry: cfg.HealthEvery / 2,
		},
	})
	if err != nil {
		return nil, errors.Join(err, s.store.Close())
	}
	s.groups, s.hooks = coordinator.New(cfg.coordinatorConfig(s), coordinatorHost{s})
	s.logOrphanedTopics(image)
	s.node.OpenReplicas(image.ReplicasOn(cfg.ID)...)
	if s.adoption != nil {
		s.node.OpenReplicas(s.adoption.Logs...)
	}
	if err := s.checkMetadataAge(image); err != nil {
		return nil, errors.Join(err, s.node.Close(), s.store.Close())
	}
	// Remove the leftover files of deleted topics. This must follow opening the replicas, so that directories in use are
	// recognized and kept.
	for _, name := range image.AllDeleted() {
		if s.findSuccessorLog(image.Deleted(name)) != "" {
			continue // this broker's copy of the metadata has yet to learn of the new topic
		}
		if err := s.node.RemoveLeftovers(name); err != nil {
			s.logger.Error("cannot remove the leftover files of a deleted topic", "topic", name, "error", err)
		}
	}
	if err := s.removePredecessors(image); err != nil {
		return nil, errors.Join(err, s.node.Close(), s.store.Close())
	}
	s.restored = s.findRestoredLogs(image)
	s.createMetadataMark()
	s.publishView()
	return s, nil
}

// openController opens the metadata log and the configured controller.
func (s *Service) openController(dir string, opt commitlog.Options) (err error) {
	cfg := &s.cfg
	opt.Committer = nil // fsync the metadata log on its own, instead of batching it with the partition logs
	// Even if the partitions defer fsync, a power failure must not leave them newer than the metadata.
	opt.Sync = commitlog.SyncAlways
	var stored controller.Stored
	if cfg.kind.RaftLog {
		s.store, stored.RaftLog, err = metadata.OpenRaftLog(dir, opt)
	} else {
		s.store, stored.Image, err = metadata.OpenStore(dir, opt)
	}
	if corrupt := fault.Is[*commitlog.CorruptionError](err) || fault.Is[*metadata.DamageError](err); corrupt && cfg.kind.RaftLog && len(cfg.Brokers) > 1 {
		return fmt.Errorf("cannot open the metadata log: %w; if the other brokers are healthy and hold replicas of every partition, "+
			"move the data directory %s away instead and restart: this broker then replicates everything from them", err, cfg.Data)
	}
	if err != nil {
		return err
	}
	accepted, err := s.takeOldCopyConsent()
	if err != nil {
		return errors.Join(err, s.store.Close())
	}
	s.controller, err = cfg.kind.Open(controller.Config{
		AcceptOldCopy: accepted,

		ID: cfg.ID, Brokers: cfg.Brokers, Role: cfg.Role, Rack: cfg.Rack, Choose: cfg.Design.Choose, HealthEvery: cfg.HealthEvery, FailAfter: cfg.FailAfter,
		RequestTimeout: cfg.RequestTimeout, ProbeTimeout: cfg.ProbeTimeout, FirstVersion: max(1, s.now().UnixNano()),
		LogPosition: s.logPosition, Usable: func(p Partition) bool { return s.node.Usable(p) },
		Random: cfg.Random, SnapshotAfter: cfg.SnapshotAfter, MinInSync: cfg.MinInSync, Amend: cfg.Design.Amend,
	}, stored)
	if err != nil {
		return errors.Join(err, s.store.Close())
	}
	return nil
}
