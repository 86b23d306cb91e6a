package service

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/schedule"
	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// controllerDriver runs this broker's controller state machine and performs its effects, as node's
// replicaDriver does for a replica. The rest of the service calls the methods in this file, which
// queue work on the loop, and reads what the loop has published: Service.view and Service.lease.
// The methods in other files run on the loop, unless their comments say otherwise.
//
// Invariants:
//
//   - The driver publishes each change before it acts on it, so replicas and completion callbacks
//     never see metadata older than the change that triggered them.
//   - Replicas are created and removed through one FIFO queue, so a deleted topic's files are
//     removed before a new topic with the same name gets its own.
type controllerDriver struct {
	s        *Service
	loop     schedule.Serial
	store    *metadata.Store // written off the loop, by one controller.Persist at a time
	replicas replicaQueue    // only the loop adds work to it

	leaving  atomic.Bool               // a controlled shutdown has begun
	nextTick atomic.Pointer[time.Time] // when the machine's next timer is due; nil if none is set

	// After Open, only the loop calls the methods of machine, or uses the other fields of this block.
	machine       controller.Machine
	commands      map[uint64]func(controller.Done) // the callbacks of unfinished commands, by ID
	lastID        uint64
	started       bool
	deferred      []func(now time.Time) []controller.Effect // commands that arrived before start
	leaseTimerSet bool
	outageSince   time.Time // when the current loss of the controller quorum began
	outageLogged  time.Time // when that loss was last logged
}

// open opens the metadata log and the configured controller.
func (d *controllerDriver) open() (err error) {
	cfg := &d.s.cfg
	d.commands = map[uint64]func(controller.Done){}
	d.loop.Run = d.s.runAsync
	d.replicas.create = d.createLogs
	d.replicas.Run = func(work func()) bool {
		return cfg.DelayReplicaWork != nil && cfg.DelayReplicaWork(work) || d.s.runAsync(work)
	}

	dir, opt := filepath.Join(cfg.Data, metadata.LogName), cfg.Log
	opt.Committer = nil // fsync the metadata log on its own, instead of batching it with the partition logs
	// Even if the partitions defer fsync, a power failure must not leave them newer than the metadata.
	opt.Sync = commitlog.SyncAlways
	var stored controller.Stored
	if cfg.kind.RaftLog {
		d.store, stored.RaftLog, err = metadata.OpenRaftLog(dir, opt)
	} else {
		d.store, stored.Image, err = metadata.OpenStore(dir, opt)
	}
	if corrupt := fault.Is[*commitlog.CorruptionError](err) || fault.Is[*metadata.DamageError](err); corrupt && cfg.kind.RaftLog && len(cfg.Brokers) > 1 {
		return fmt.Errorf("cannot open the metadata log: %w; if the other brokers are healthy and hold replicas of every partition, "+
			"move the data directory %s away instead and restart: this broker then replicates everything from them", err, cfg.Data)
	}
	if err != nil {
		return err
	}

	accepted, err := d.s.dir.takeOldCopyConsent()
	if err != nil {
		return errors.Join(err, d.store.Close())
	}
	d.machine, err = cfg.kind.Open(controller.Config{
		AcceptOldCopy: accepted,

		ID: cfg.ID, Brokers: cfg.Brokers, Role: cfg.Role, Rack: cfg.Rack, Choose: cfg.Design.Choose, HealthEvery: cfg.HealthEvery, FailAfter: cfg.FailAfter,
		RequestTimeout: cfg.RequestTimeout, ProbeTimeout: cfg.ProbeTimeout, FirstVersion: max(1, d.s.now().UnixNano()),
		LogPosition: d.logPosition, Usable: func(p Partition) bool { return d.s.node.Usable(p) },
		Random: cfg.Random, SnapshotAfter: cfg.SnapshotAfter, MinInSync: cfg.MinInSync, Amend: cfg.Design.Amend,
	}, stored)
	if err != nil {
		return errors.Join(err, d.store.Close())
	}
	return nil
}

// start starts the machine, and then the commands that were waiting for it.
func (d *controllerDriver) start() {
	d.step(func(now time.Time) []controller.Effect {
		out := d.machine.Start(now)
		for _, begin := range d.deferred {
			out = append(out, begin(now)...)
		}
		d.started, d.deferred = true, nil
		return out
	})
}

// close fails the unfinished commands and closes the metadata log.
func (d *controllerDriver) close() error {
	d.loop.Do(func() {
		for id, done := range d.commands {
			delete(d.commands, id)
			done(controller.Done{ID: id, Err: ErrClosed})
		}
	})
	return d.store.Close()
}

// step queues an input for the controller and applies the resulting effects.
func (d *controllerDriver) step(input func(now time.Time) []controller.Effect) {
	d.loop.Do(func() { d.applyEffects(input(d.s.livenessNow())) })
}

// tick runs the machine's timers if one is due.
func (d *controllerDriver) tick() {
	at := d.nextTick.Load()
	if at != nil && !d.s.livenessNow().Before(*at) && d.nextTick.CompareAndSwap(at, nil) {
		d.step(d.machine.Tick)
	}
}

// leave starts a controlled shutdown.
func (d *controllerDriver) leave() {
	d.leaving.Store(true)
	for _, id := range d.s.view.Load().brokers {
		if id != d.s.cfg.ID {
			_ = d.s.cfg.Send(id, Leaving{})
		}
	}
	d.step(d.machine.Leave)
}

// unreachable tells the machine that messages to a peer may have been lost.
func (d *controllerDriver) unreachable(peer BrokerID, why string) {
	d.step(func(now time.Time) []controller.Effect { return d.machine.Unreachable(now, peer, why) })
}

// propose forwards a leader's proposed ISR change to the controller.
func (d *controllerDriver) propose(p Partition, a replica.Assignment) {
	d.step(func(now time.Time) []controller.Effect { return d.machine.Propose(now, p, a) })
}

// receive answers queries about local replicas, and passes all other messages to the controller.
func (d *controllerDriver) receive(from BrokerID, m controller.Message) {
	answer := func(m controller.Message) {
		if from == d.s.cfg.ID {
			d.receive(from, m)
		} else {
			d.s.reply(from, ControllerMessage{m})
		}
	}
	switch q := m.(type) {
	case controller.AskReport:
		answer(d.reportLog(q))
	case controller.AskDigests:
		d.s.runAlways(func() {
			digests, err := d.s.node.FrameDigests(q.Partition, q.From, min(max(q.Max, 1), maxDigests))
			reply := controller.DigestsReply{ID: q.ID, Digests: digests}
			if err != nil {
				reply.Err = err.Error()
			}
			answer(reply)
		})
	default:
		d.step(func(now time.Time) []controller.Effect { return d.machine.Step(now, from, m) })
	}
}

// maxDigests limits the number of record batch hashes in one response. The controller uses the hashes to compare
// replicas' logs.
const maxDigests = 4096

// applyCommand passes a command to the machine, and calls done with the outcome. A command that
// arrives before start is deferred, so that it runs after the broker has registered.
func (d *controllerDriver) applyCommand(c Command, done func(controller.FailoverResult, error)) {
	d.step(func(now time.Time) []controller.Effect {
		if d.s.isClosed() {
			done(controller.FailoverResult{}, d.s.wrapError(ErrClosed))
			return nil
		}

		d.lastID++
		id := d.lastID
		d.commands[id] = func(e controller.Done) { done(e.Failover, d.s.wrapError(e.Err)) }
		begin := func(now time.Time) []controller.Effect { return c.applyTo(d.machine, now, id) }
		if !d.started {
			d.deferred = append(d.deferred, begin)
			return nil
		}
		return begin(now)
	})
}

// queueReplicaWork adds work on the replica of p to the replica queue.
func (d *controllerDriver) queueReplicaWork(p Partition, work func()) {
	d.loop.Do(func() { d.replicas.Do([]Partition{p}, work) })
}

// localQuorum calls done with this broker's view of the Raft quorum, or with nil if there is none.
func (d *controllerDriver) localQuorum(done func(*controller.QuorumStatus)) {
	q, ok := d.machine.(controller.QuorumReporter)
	if !ok {
		done(nil)
		return
	}
	d.loop.Do(func() {
		status := q.Quorum()
		done(&status)
	})
}

// checkVoteNeeded tells done whether the quorum would end without this broker.
func (d *controllerDriver) checkVoteNeeded(done func(bool)) {
	d.localQuorum(func(q *controller.QuorumStatus) {
		if q == nil {
			return
		}
		others := 0
		for _, id := range q.Voters {
			if id != d.s.cfg.ID && d.machine.Alive(id) {
				others++
			}
		}
		done(slices.Contains(q.Voters, d.s.cfg.ID) && 2*others <= len(q.Voters))
	})
}
