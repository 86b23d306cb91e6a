package controller

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// Ledger is a controller for clusters whose brokers all run in one process (package cluster). It wraps the Manual state
// machine and its metadata log. Its methods block until they finish, and are safe for concurrent use.
type Ledger struct {
	store *metadata.Store
	image atomic.Pointer[metadata.Image]

	mu       sync.Mutex // serializes commands
	machine  *Manual
	nextID   uint64
	watchers []func(Partition, replica.Assignment)
	done     map[uint64]Done
}

// OpenLedger returns an in-process controller, opening or creating its metadata log in dir. The choose function picks
// the new leader in a failover. If it is nil, the in-sync replica with the longest log wins.
//
// Errors: *metadata.DamageError, *commitlog.LockedError.
func OpenLedger(dir string, opt commitlog.Options, choose Choice) (*Ledger, error) {
	store, image, err := metadata.OpenStore(dir, opt)
	if err != nil {
		return nil, err
	}
	l := &Ledger{store: store, machine: NewManual(ManualConfig{Choose: choose, FirstVersion: 1}, image), done: map[uint64]Done{}}
	l.image.Store(image)
	return l, nil
}

// Image returns the current metadata.
func (l *Ledger) Image() *metadata.Image { return l.image.Load() }

// Watch registers f to be called with each newly committed partition assignment. To avoid deadlock, f must not call
// back into the controller.
func (l *Ledger) Watch(f func(Partition, replica.Assignment)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.watchers = append(l.watchers, f)
}

// performEffects performs the effects that the controller requested, and any further effects that they trigger. l.mu
// must be held.
func (l *Ledger) performEffects(ctx context.Context, effects []Effect, probe Prober) {
	for len(effects) > 0 {
		e := effects[0]
		effects = effects[1:]
		var more []Effect
		now := time.Time{} // this controller has no timeouts, so the time is irrelevant
		switch e := e.(type) {
		case Persist:
			err := l.store.Append(e.Records)
			more = l.machine.Persisted(now, err)
			l.image.Store(l.machine.Image())
		case MakeReplicas:
			more = l.machine.ReplicasMade(now, e.ID, nil)
		case Send:
			more = l.machine.Step(now, e.To, probeBroker(ctx, probe, e))
		case Decide:
			for _, f := range l.watchers {
				f(e.Partition, e.Assignment.Clone())
			}
		case Done:
			l.done[e.ID] = e
		}
		effects = append(more, effects...)
	}
}

// probeBroker stands in for a controller-to-broker RPC. It builds the broker's response by reading the broker's log
// directly.
func probeBroker(ctx context.Context, probe Prober, e Send) Message {
	switch q := e.Message.(type) {
	case AskReport:
		r := probe.Report(ctx, q.Partition, e.To)
		reply := ReportReply{ID: q.ID, LogStartOffset: r.LogStartOffset, LogEndOffset: r.LogEndOffset, LastEpoch: r.LastEpoch}
		if r.Err != nil {
			reply.Err = r.Err.Error()
		}
		return reply
	case AskDigests:
		digests, err := probe.FrameDigests(ctx, q.Partition, e.To, q.From, q.Max)
		reply := DigestsReply{ID: q.ID, Digests: digests}
		if err != nil {
			reply.Err = err.Error()
		}
		return reply
	case CreateReplicas:
		// There is nothing to do: an in-process cluster creates a topic's replicas before it tells the controller about the
		// topic.
		return ReplicasCreated{ID: q.ID}
	}
	return nil
}

// Register records a broker's start, and bumps the leader epoch of the partitions it leads.
//
// Errors: *BrokerError, *EpochError, *metadata.UnsettledError, and write errors.
func (l *Ledger) Register(id replica.BrokerID) error {
	return l.runChange(func(done func(error)) { l.machine.registerBroker(id, done) })
}

// Propose commits an ISR change.
//
// Errors: *UnknownPartitionError, *StaleError, *metadata.UnsettledError, and write errors. The ISR is unchanged after
// any error except *metadata.UnsettledError.
func (l *Ledger) Propose(p Partition, a replica.Assignment) error {
	return l.runChange(func(done func(error)) { l.machine.commitISR(p, a, done) })
}

// runChange runs a metadata change to completion.
func (l *Ledger) runChange(begin func(done func(error))) (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.machine.beginInput(time.Time{})
	begin(func(e error) { err = e })
	l.performEffects(context.Background(), l.machine.takeEffects(), nil)
	return err
}

// CreateTopic writes a new topic to the metadata log, with replicas assigned round-robin.
//
// Errors: the validation errors of CheckTopic, *BrokerError, and write errors.
func (l *Ledger) CreateTopic(spec TopicSpec) error {
	return l.runCommand(context.Background(), nil, func(id uint64) []Effect { return l.machine.CreateTopic(time.Time{}, id, spec) }).Err
}

// Failover replaces a partition's failed leader, using probe to inspect the replicas' logs. Manual.Failover describes
// the rules and errors.
func (l *Ledger) Failover(ctx context.Context, p Partition, probe Prober) (FailoverResult, error) {
	d := l.runCommand(ctx, probe, func(id uint64) []Effect { return l.machine.Failover(time.Time{}, id, p) })
	return d.Failover, d.Err
}

func (l *Ledger) runCommand(ctx context.Context, probe Prober, begin func(id uint64) []Effect) Done {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.nextID++
	id := l.nextID
	l.performEffects(ctx, begin(id), probe)
	d := l.done[id]
	delete(l.done, id)
	return d
}

// Close closes the metadata log.
func (l *Ledger) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.store.Close()
}
