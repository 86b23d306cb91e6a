package node

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/internal/broker/workers"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/pace"
	"logbook/engine/internal/schedule"
	"logbook/engine/replica"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// Partition names a partition of a topic.
type Partition = topic.Partition

// BrokerID names a broker.
type BrokerID = replica.BrokerID

// Options configure a node. ID, Dir, Send and Propose must be set.
type Options struct {
	ID  BrokerID
	Dir string // the broker's data directory
	// Send transmits a replication message to the broker m.To without blocking; the receiver passes it to Node.Deliver.
	// An error means that the message definitely will not arrive.
	Send func(p Partition, m replica.Message) error
	// Propose asks the controller for an ISR change without blocking. The response arrives through Assign or Reject.
	Propose func(p Partition, a replica.Assignment)
	// Replica is the replication configuration shared by all replicas. Leave ID and FirstSeq (the first request sequence
	// number) unset; the node fills them in.
	Replica replica.Config
	// MinISR, if set, returns the min.insync.replicas of a partition with the given number of
	// replicas. It replaces Replica.MinInSync.
	MinISR func(p Partition, replicas int) int
	// CatchUpRate returns the replication throttle shared by all out-of-sync replicas, in bytes per second. Nil or 0
	// means no limit.
	CatchUpRate func() int64
	// Log configures each replica's log.
	Log commitlog.Options
	// LivenessClock, if set, replaces Log.Now for the replicas' state machines, Tick and NextTick.
	LivenessClock func() time.Time
	// Unsynced, if set, returns a partition's limits on data that is acknowledged but not yet fsynced, like Kafka's
	// flush.messages and flush.ms.
	Unsynced func(Partition) commitlog.Unsynced
	// Controller is the kind of controller. If it is set, a replica in which a repair gave up records
	// is unusable while the partition has other replicas, and must be replaced through Node.ReplaceReplica.
	Controller controller.Kind
	// KeepCommitted, if set, is each partition's replica.Config.KeepCommitted.
	KeepCommitted func(p Partition, lastEpoch int32) bool
	// GroupCheck, if set, is consulted before a log that may have lost its last records leads.
	GroupCheck GroupCheck
	// Crashed says that the broker's last run did not end with Close. A log cannot always tell: a power
	// failure that takes all of a run's writes leaves it as the run before had closed it.
	Crashed bool
	// Machine creates the state machine that runs the replication protocol for one replica. The default is replica.New.
	Machine func(cfg replica.Config, log replica.Log, highWatermark int64) replica.Machine
	// Go runs a task asynchronously. The default uses a goroutine; the simulator queues the task instead.
	Go func(func())
	// Pump, if set, runs all queued background tasks on the calling goroutine. It is for single-threaded simulations,
	// where no other goroutine would run them. The node calls Pump before it blocks to wait for a task.
	Pump func()
	// Wake, if set, is called when the next timer deadline (Node.NextTick) moves earlier. It must not call the node's
	// methods.
	Wake func()
	// Observe, if set, receives trace events. It must not use the node.
	Observe func(Event)
}

// Node manages one broker's replicas. It is safe for concurrent use.
type Node struct {
	opt      Options
	fs       vfs.FS
	now      func() time.Time
	logger   *slog.Logger
	bulkSync bulkSync
	// journal is a write-ahead log that makes appends to many partitions durable with one fsync. It is nil if the file
	// system does not support it.
	journal    *vfs.Journal
	deadlines  deadlines
	dirs       *topicDirs
	checkpoint *highWatermarkCheckpoint

	mu sync.RWMutex
	// drivers has a driver for each local replica, even one whose log is missing or corrupt.
	drivers map[Partition]*replicaDriver
	closed  bool // once it is set, lookups fail and no task starts
	work    workers.Pool
	// These two deadlines are stored as time.Time to keep the monotonic clock reading, which is immune to wall clock
	// changes.
	checkpointAt atomic.Pointer[time.Time] // next high watermark checkpoint, or nil
	reopenAt     atomic.Pointer[time.Time] // next attempt to reopen failed logs, or nil
}

// Open opens a broker's directory. Its replicas are opened by OpenReplicas and Create.
func Open(opt Options) (*Node, error) {
	if opt.Log.FS == nil {
		opt.Log.FS = vfs.OS
	}
	if opt.Log.Now == nil {
		opt.Log.Now = time.Now
	}
	if opt.LivenessClock == nil {
		opt.LivenessClock = opt.Log.Now
	}
	if opt.Log.Logger == nil {
		opt.Log.Logger = slog.New(slog.DiscardHandler)
	}
	if opt.ID <= replica.None {
		return nil, fmt.Errorf("node: invalid broker ID %d; it must be positive", opt.ID)
	}
	if opt.Send == nil || opt.Propose == nil {
		return nil, errors.New("node: Options.Send and Options.Propose must be set")
	}
	if err := opt.Log.FS.MkdirAll(filepath.Join(opt.Dir, TopicsDir)); err != nil {
		return nil, fmt.Errorf("node: creating the topics directory: %w", err)
	}
	journal, err := openJournal(opt)
	if err != nil {
		return nil, err
	}
	if journal != nil {
		opt.Log.FS = journal
	}
	opt.Replica.ID = opt.ID
	if opt.CatchUpRate != nil {
		all := pace.New(opt.CatchUpRate)
		opt.Replica.Pace = func(now time.Time, bytes int) time.Time {
			_, next := all.Take(now, bytes)
			return next
		}
	}
	if opt.Machine == nil {
		opt.Machine = func(cfg replica.Config, log replica.Log, hw int64) replica.Machine { return replica.New(cfg, log, hw) }
	}
	n := &Node{
		bulkSync: newBulkSync(journal), journal: journal, opt: opt,
		fs: opt.Log.FS, now: opt.LivenessClock, logger: opt.Log.Logger,
		drivers: map[Partition]*replicaDriver{},
	}
	n.dirs = newTopicDirs(n.fs, filepath.Join(opt.Dir, TopicsDir))
	n.deadlines.wake = opt.Wake
	n.checkpoint = loadCheckpoint(n.fs, opt.Dir, func(err error) {
		n.logger.Warn("cannot read the high watermark checkpoint; high watermarks will be recomputed from the followers",
			"broker", opt.ID, "error", err)
	})
	return n, nil
}

// openJournal replays and opens the write-ahead journal that all logs share. It returns nil if the file system does
// not support one.
func openJournal(opt Options) (*vfs.Journal, error) {
	j := vfs.JournalOptions{Warn: func(err error) {
		opt.Log.Logger.Error("the journal failed; partitions are now synced without it, which is slower",
			"broker", opt.ID, "error", err)
	}, Damaged: commitlog.JournalDamaged(opt.Log.FS, opt.Log.Logger)}
	if opt.Go != nil {
		// The caller's task scheduler may be single-threaded, so waiting for a background fsync could deadlock. Run those
		// fsyncs on the calling goroutine instead.
		j.Go = func(f func()) { f() }
	}
	journal, err := vfs.OpenJournal(opt.Log.FS, opt.Dir, j)
	if errors.Is(err, errors.ErrUnsupported) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("node: opening the write-ahead journal: %w", err)
	}
	return journal, nil
}

// TopicsDir is the subdirectory of Options.Dir that holds the partitions.
const TopicsDir = "topics"

// ID returns the broker ID.
func (n *Node) ID() BrokerID { return n.opt.ID }

// Dir returns the directory of a partition's log.
func (n *Node) Dir(p Partition) string {
	return topic.PartitionDir(filepath.Join(n.opt.Dir, TopicsDir, p.Topic), p.ID)
}

// OpenReplicas opens existing replicas. A replica with a missing or corrupt log is registered as offline, and Status
// returns its error.
func (n *Node) OpenReplicas(all ...Partition) {
	live := func(name string) bool {
		return slices.ContainsFunc(slices.Concat(all, n.Partitions()), func(p Partition) bool { return p.Topic == name })
	}
	for _, p := range all {
		n.dirs.adopt(p.Topic, live)
	}
	n.forEachParallel(all, func(p Partition) { n.openDriver(p, false) })
	// If a log lost records, recovery has lowered its high watermark. Save the lower value now. Otherwise, after another
	// crash, the old value would make new records at those offsets look committed.
	if err := n.checkpoint.saveIfLowered(); err != nil {
		n.logger.Warn("cannot checkpoint the high watermarks that were lowered during recovery",
			"broker", n.opt.ID, "error", err)
	}
}

// OpenMissed is OpenReplicas for a partition that was created without this broker. A missing log
// is then no error, although the replica is offline until ReplaceReplica creates one.
func (n *Node) OpenMissed(p Partition) {
	n.mu.Lock()
	if n.drivers[p] == nil {
		n.drivers[p] = n.newDriver(p)
		n.drivers[p].missedCreation = true
	}
	n.mu.Unlock()
	n.OpenReplicas(p)
}

// forEachParallel calls f for each partition and waits for all calls. They run concurrently so that they can share
// fsyncs. With a custom task scheduler (Options.Go), as in the simulator, they run one at a time.
func (n *Node) forEachParallel(all []Partition, f func(Partition)) {
	if n.opt.Go != nil || len(all) < 2 {
		for _, p := range all {
			f(p)
		}
		return
	}
	var group sync.WaitGroup
	for _, p := range all {
		release := n.bulkSync.acquire()
		group.Go(func() {
			defer release()
			f(p)
		})
	}
	group.Wait()
}

// Create creates the replicas of a new topic. It fails if a log already has records.
func (n *Node) Create(all ...Partition) error { return First(n.CreateEach(all...)) }

// CreateEach creates the local replicas of new partitions, and returns one error or nil for each argument. A partition
// fails if its log already has records. Duplicate arguments are allowed.
func (n *Node) CreateEach(all ...Partition) []error {
	var mu sync.Mutex
	outcome := make(map[Partition]error, len(all))
	for _, p := range all {
		outcome[p] = nil
	}
	n.forEachParallel(slices.SortedFunc(maps.Keys(outcome), Partition.Compare), func(p Partition) {
		err := n.create(p)
		mu.Lock()
		defer mu.Unlock()
		outcome[p] = err
	})
	errs := make([]error, len(all))
	for i, p := range all {
		errs[i] = outcome[p]
	}
	return errs
}

func (n *Node) create(p Partition) error {
	if _, err := n.lookupDriver(p); errors.Is(err, ErrClosed) {
		return err
	}
	if err := n.dirs.create(p.Topic); errors.Is(err, errNameConflict) {
		return err
	} else if err != nil {
		return openError(p, n.opt.ID, err)
	}
	d := n.openDriver(p, true)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.openErr == nil && (d.log.EndOffset() > 0 || d.log.StartOffset() > 0) {
		return fmt.Errorf("node: cannot create the partition: %s already contains records; move the directory away",
			d.log.Dir())
	}
	return d.openErr
}

// openDriver returns the replicaDriver that manages the local replica of p. If necessary, it creates the driver and
// opens the replica's log.
func (n *Node) openDriver(p Partition, create bool) *replicaDriver {
	n.mu.Lock()
	d := n.drivers[p]
	if d == nil {
		d = n.newDriver(p)
		n.drivers[p] = d
	}
	closed := n.closed
	n.mu.Unlock()
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.log != nil:
	case closed:
		d.openErr = ErrClosed
	case d.stopErr != nil: // the replica was stopped in the meantime by Node.Close or Node.Remove
		d.openErr = d.stopErr
	case d.openErr == ErrOpening || create:
		d.openLog(create)
		d.missedCreation = d.missedCreation && fault.Is[*MissingReplicaError](d.openErr)
		if d.openErr != nil && !d.missedCreation {
			n.logger.Error("cannot open the replica's log", "broker", n.opt.ID, "partition", p, "error", d.openErr)
		}
	}
	return d
}

func (n *Node) newDriver(p Partition) *replicaDriver {
	return &replicaDriver{
		node: n, partition: p, openErr: ErrOpening,
		waiting: map[uint64]func(error){}, quit: make(chan struct{}), heapIndex: schedule.NotInHeap,
	}
}

func (n *Node) lookupDriver(p Partition) (*replicaDriver, error) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	if n.closed {
		return nil, ErrClosed
	}
	d := n.drivers[p]
	if d == nil {
		return nil, &NoReplicaError{Partition: p, Broker: n.opt.ID}
	}
	return d, nil
}

// Has reports whether the node has a replica of a partition, online or not.
func (n *Node) Has(p Partition) bool {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.drivers[p] != nil
}

// Partitions returns the partitions of which the node has a replica, in order.
func (n *Node) Partitions() []Partition {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return slices.SortedFunc(maps.Keys(n.drivers), Partition.Compare)
}

// Assign applies a leader and ISR assignment from the controller, asynchronously.
func (n *Node) Assign(p Partition, a replica.Assignment) {
	for {
		d, err := n.lookupDriver(p)
		if err != nil {
			return
		}
		d.assigned.Store(&a)
		d.post(func() []replica.Effect { return d.applyAssignment(a) })
		// Reopening a replica replaces its replicaDriver. If that happened just now, the assignment went to the old driver,
		// so retry with the new one.
		if now, err := n.lookupDriver(p); err != nil || now == d {
			return
		}
	}
}

// Reject tells a leader that the controller rejected its ISR change; see replica.Replica.Rejected.
func (n *Node) Reject(p Partition, version int64, cause string, unsure bool) {
	if d, err := n.lookupDriver(p); err == nil {
		d.postStep(func(r replica.Machine) []replica.Effect { return r.Rejected(n.now(), version, cause, unsure) })
	}
}

// Deliver queues a replication message from another node.
func (n *Node) Deliver(p Partition, m replica.Message) {
	d, err := n.lookupDriver(p)
	if err != nil {
		return
	}
	d.post(func() []replica.Effect {
		d.observe(Received, Event{Message: m})
		effects := d.step(func(r replica.Machine) []replica.Effect {
			d.recordFetch(m)
			d.recordIntact(m)
			d.recordRepaired(m)
			d.recordLeaderEnd(m)
			return r.Step(n.now(), m)
		})
		d.logRefusedTruncation(m)
		return effects
	})
}

// Unreachable tells every replica that contact with a broker was lost.
func (n *Node) Unreachable(peer BrokerID, cause string) {
	for _, d := range n.sortedDrivers() {
		if a := d.assigned.Load(); a != nil && slices.Contains(a.Replicas, peer) {
			d.reportUnreachable(peer, cause)
		}
	}
}

// Gone tells every replica that a broker has announced its shutdown.
func (n *Node) Gone(peer BrokerID) {
	for _, d := range n.sortedDrivers() {
		if a := d.assigned.Load(); a != nil && slices.Contains(a.Replicas, peer) {
			d.postStep(func(r replica.Machine) []replica.Effect { return r.Gone(n.now(), peer) })
		}
	}
}

// FailPendingWrites fails all pending writes with replica.ErrLeadershipLost. Call it when the broker has failed to
// renew its lease with the controller, which may then have elected new leaders for the broker's partitions.
func (n *Node) FailPendingWrites() {
	for _, d := range n.sortedDrivers() {
		d.postStep(func(r replica.Machine) []replica.Effect { return r.FailPendingWrites(n.now()) })
	}
}

// Tick handles the timers of all replicas that are due.
func (n *Node) Tick() {
	now := n.now()
	for _, d := range n.deadlines.popExpired(now) {
		d.postStep(func(r replica.Machine) []replica.Effect {
			if next := r.Next(); next.IsZero() || now.Before(next) {
				return nil // nothing is due yet: the replica postponed its deadline after this timer was set
			}
			return r.Tick(now)
		})
	}
	if takeIfDue(&n.checkpointAt, now) {
		n.spawn(func() {
			if err := n.saveHighWatermarks(n.sortedDrivers()); err != nil {
				n.logger.Warn("cannot checkpoint the high watermarks; "+
					"after a restart they will be recomputed from the followers", "broker", n.opt.ID, "error", err)
			}
		})
	}
	if takeIfDue(&n.reopenAt, now) {
		n.spawn(n.reopenFailed)
	}
}

func takeIfDue(at *atomic.Pointer[time.Time], now time.Time) bool {
	t := at.Load()
	return t != nil && !now.Before(*t) && at.CompareAndSwap(t, nil)
}

// scheduleOnce sets the deadline to the given delay from now, unless one is already set.
func (n *Node) scheduleOnce(at *atomic.Pointer[time.Time], delay time.Duration) {
	scheduled := at.Load() == nil && at.CompareAndSwap(nil, new(n.now().Add(delay)))
	if scheduled && n.opt.Wake != nil {
		n.opt.Wake()
	}
}

// NextTick returns when Tick should next be called, or the zero time if no timer is pending.
func (n *Node) NextTick() time.Time {
	next := n.deadlines.next()
	for _, at := range []*time.Time{n.checkpointAt.Load(), n.reopenAt.Load()} {
		if at != nil && (next.IsZero() || at.Before(next)) {
			next = *at
		}
	}
	return next
}

// sortedDrivers returns all drivers in partition order, for determinism.
func (n *Node) sortedDrivers() []*replicaDriver {
	n.mu.RLock()
	defer n.mu.RUnlock()
	byPartition := func(a, b *replicaDriver) int { return a.partition.Compare(b.partition) }
	return slices.SortedFunc(maps.Values(n.drivers), byPartition)
}

// Flush blocks until the replica has processed the events that are currently queued for it. It does not fsync.
func (n *Node) Flush(p Partition) {
	if d, err := n.lookupDriver(p); err == nil {
		d.waitForInbox()
	}
}

// FlushAsync is the asynchronous form of Flush. It calls done once p's replica has processed all events queued so far,
// or has stopped. done must not block.
func (n *Node) FlushAsync(p Partition, done func()) {
	d, err := n.lookupDriver(p)
	if err != nil {
		done()
		return
	}
	d.mu.Lock()
	if d.machine == nil || d.stopErr != nil {
		d.mu.Unlock()
		done()
		return
	}
	id := d.addWaiter(func(error) { done() })
	d.mu.Unlock()
	d.post(func() []replica.Effect { d.completeWaiter(id, nil); return nil })
}

// pump runs queued tasks on the calling goroutine, if the node has a single-threaded scheduler (Options.Pump).
func (n *Node) pump() {
	if n.opt.Pump != nil {
		n.opt.Pump()
	}
}

func (n *Node) spawn(f func()) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	switch {
	case n.closed:
	case n.opt.Go != nil:
		n.opt.Go(f)
	default:
		n.work.Go(f)
	}
}

// Close stops all replicas and closes their logs. Pending writes and commands fail with ErrClosed.
func (n *Node) Close() error {
	n.mu.Lock()
	if n.closed {
		n.mu.Unlock()
		return ErrClosed
	}
	n.closed = true
	n.mu.Unlock()
	drivers := n.sortedDrivers() // this list is final, because a closed node opens no more replicas
	for _, d := range drivers {
		d.stop(ErrClosed)
	}
	n.work.Close()
	var problems []error
	saved := n.saveHighWatermarks(drivers)
	var mu sync.Mutex
	all := make([]Partition, len(drivers))
	of := map[Partition]*replicaDriver{}
	for i, d := range drivers {
		all[i], of[d.partition] = d.partition, d
	}
	n.forEachParallel(all, func(p Partition) {
		if err := of[p].closeKeepingSuspicion(); err != nil {
			mu.Lock()
			defer mu.Unlock()
			problems = append(problems, err)
		}
	})
	if n.journal != nil {
		saved = errors.Join(saved, n.journal.Close())
	}
	return errors.Join(saved, First(problems))
}
