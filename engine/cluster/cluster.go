package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"iter"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/internal/migrate/legacydata"
	"logbook/engine/internal/storage/disk"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// Partition names a partition of a topic.
type Partition = topic.Partition

// BrokerID names a broker.
type BrokerID = replica.BrokerID

// Options configures a Cluster. With the zero value, writes wait for every in-sync replica, and a failed follower
// rejoins only when CatchUp or Recover is called.
type Options struct {
	// Acks is the acknowledgement level of Append.
	Acks replica.Acks
	// MinInSync is min.insync.replicas. The default is 1.
	MinInSync int
	// LagTimeout, if nonzero, makes replicas recover automatically as in Kafka: they truncate divergent records, leave
	// the ISR after lagging for this long, and rejoin it when they have caught up.
	LagTimeout time.Duration
	// Partitioner maps keys to partitions in Send, and is stored in the metadata of each new topic. The default is
	// topic.SHA256.
	Partitioner topic.Partitioner
	// Choose picks the new leader in a failover. The default, controller.Longest, picks the in-sync replica with the
	// longest log.
	Choose controller.Choice
	// Sequential runs all work on the calling goroutine, in a deterministic order. The cluster is then not safe for
	// concurrent use.
	Sequential bool
	// Observe, if set, is called for each event. It must not call the cluster.
	Observe func(node.Event)
	// Log configures the logs.
	Log commitlog.Options
}

// Cluster is several brokers in one process, each with a directory of its own. It is safe
// for concurrent use.
type Cluster struct {
	dir        string
	opt        Options
	controller *controller.Ledger
	network    *network
	turns      topic.RoundRobinCounters
	queue      []func() // background tasks that have not run yet; used only if Options.Sequential is set

	mu     sync.Mutex  // serializes Start, Stop, Close and CreateTopic
	closed atomic.Bool // set with mu held
}

// Open loads the cluster's metadata from dir, or creates a new cluster. Brokers are down until Start is called.
//
// Errors: *metadata.DamageError, *commitlog.LockedError.
func Open(dir string, opt Options) (*Cluster, error) {
	if dir == "" {
		return nil, errors.New(`cluster: the directory path is empty; use "." for the working directory`)
	}
	if opt.Partitioner == nil {
		opt.Partitioner = topic.SHA256
	}
	if opt.Log.FS == nil {
		opt.Log.FS = vfs.OS
	}
	opt.Log.FS = disk.Anchor(opt.Log.FS, dir)
	if err := legacydata.Migrate(legacydata.Directory{Path: dir, Log: opt.Log}); err != nil {
		return nil, err
	}
	l, err := controller.OpenLedger(filepath.Join(dir, metadata.LogName), opt.Log, opt.Choose)
	if err != nil {
		return nil, err
	}
	c := &Cluster{dir: dir, opt: opt, controller: l, network: &network{nodes: map[BrokerID]*node.Node{}, stopTimers: map[BrokerID]func(){}}}
	l.Watch(c.deliverAssignment)
	return c, nil
}

// deliverAssignment passes a partition's new leader and ISR to its replicas. Followers receive them first, so that
// they already know the new leader when its first message arrives.
func (c *Cluster) deliverAssignment(p Partition, a replica.Assignment) {
	for _, id := range a.Replicas {
		if n := c.network.node(id); n != nil && id != a.Leader {
			n.Assign(p, a)
		}
	}
	if n := c.network.node(a.Leader); n != nil {
		n.Assign(p, a)
	}
}

// Start starts a broker, recovers its replicas, and bumps the leader epoch of the partitions it leads. The broker
// starts even if a replica is corrupt. The corruption is reported by Status, and by any call that uses that replica.
func (c *Cluster) Start(id BrokerID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed.Load() {
		return ErrClosed
	}
	if c.network.node(id) != nil {
		return fmt.Errorf("cluster: broker %d is already running", id)
	}
	cfg := replica.Config{Explicit: c.opt.LagTimeout == 0, MinInSync: c.opt.MinInSync, LagTimeout: c.opt.LagTimeout}
	opt := node.Options{ID: id, Dir: c.brokerDir(id), Send: c.network.Send, Log: c.opt.Log, Observe: c.opt.Observe}
	var n *node.Node
	opt.Propose = func(p Partition, a replica.Assignment) {
		// The controller writes the ISR change to disk. Do that in the background, so that the replica can keep working.
		c.runAsync(func() {
			if err := c.controller.Propose(p, a); err != nil {
				_, unsure := errors.AsType[*metadata.UnsettledError](err)
				n.Reject(p, a.Version, err.Error(), unsure)
			}
		})
	}
	wake := make(chan struct{}, 1)
	if c.opt.Sequential {
		opt.Go = func(f func()) { c.queue = append(c.queue, f) }
		opt.Pump = c.drainQueue
	} else if opt.Observe != nil {
		opt.Observe = c.observeInGoroutine
	}
	if !cfg.Explicit {
		cfg.Heartbeat, cfg.Retry = c.opt.LagTimeout/4, c.opt.LagTimeout/10
		opt.Wake = func() {
			select {
			case wake <- struct{}{}:
			default:
			}
		}
	}
	opt.Replica = cfg
	n, err := node.Open(opt)
	if err != nil {
		return err
	}
	mine := c.controller.Image().ReplicasOn(id)
	n.OpenReplicas(mine...)
	stop := func() {}
	if opt.Wake != nil {
		stop = startTimers(n, wake)
	}
	c.network.join(n, stop)
	c.observe(id, node.Up)
	if err := c.controller.Register(id); err != nil {
		c.network.leave(id)
		return errors.Join(err, n.Close())
	}
	for _, p := range mine {
		if a, ok := c.controller.Image().Assignment(p); ok {
			n.Assign(p, a)
			c.network.flushPartition(p, a)
		}
	}
	return nil
}

// runAsync runs f in a new goroutine. If Options.Sequential is set, it queues f to run later on the caller's
// goroutine.
func (c *Cluster) runAsync(f func()) {
	if c.opt.Sequential {
		c.queue = append(c.queue, f)
		return
	}
	go f()
}

func (c *Cluster) observe(id BrokerID, kind node.EventKind) {
	if c.opt.Observe != nil {
		c.opt.Observe(node.Event{Kind: kind, Broker: id})
	}
}

// observeInGoroutine calls Options.Observe and waits for it. A t.Fatal there would otherwise end
// one of the broker's goroutines.
func (c *Cluster) observeInGoroutine(e node.Event) {
	var running sync.WaitGroup
	running.Go(func() { c.opt.Observe(e) })
	running.Wait()
}

// startTimers starts a goroutine that fires the node's timers, and returns a function that stops the goroutine.
func startTimers(n *node.Node, wake <-chan struct{}) (stop func()) {
	quit := make(chan struct{})
	var ended sync.WaitGroup
	ended.Go(func() {
		for {
			timer := time.NewTimer(time.Hour)
			if next := n.NextTick(); !next.IsZero() {
				timer.Reset(max(0, time.Until(next)))
			}
			select {
			case <-quit:
				timer.Stop()
				return
			case <-wake:
			case <-timer.C:
			}
			timer.Stop()
			n.Tick()
		}
	})
	return func() { close(quit); ended.Wait() }
}

// drainQueue runs queued work until the queue is empty.
func (c *Cluster) drainQueue() {
	for len(c.queue) > 0 {
		f := c.queue[0]
		c.queue = c.queue[1:]
		f()
	}
}

func (c *Cluster) brokerDir(id BrokerID) string {
	return filepath.Join(c.dir, fmt.Sprintf("broker-%06d", id))
}

// Stop stops a broker. The others see it as failed, but no new leaders are elected until Failover.
func (c *Cluster) Stop(id BrokerID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed.Load() {
		return ErrClosed
	}
	n := c.network.leave(id)
	if n == nil {
		return &BrokerDownError{id}
	}
	err := n.Close()
	c.observe(id, node.Down)
	for _, p := range c.controller.Image().ReplicasOn(id) {
		if a, ok := c.controller.Image().Assignment(p); ok {
			c.network.flushPartition(p, a)
		}
	}
	return err
}

// Close stops every broker.
func (c *Cluster) Close() error {
	if c == nil { // tolerate a deferred Close after Open has failed
		return ErrClosed
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed.Load() {
		return ErrClosed
	}
	c.closed.Store(true)
	var problems []error
	for _, n := range c.network.all() {
		c.network.leave(n.ID())
		problems = append(problems, n.Close())
	}
	return errors.Join(append(problems, c.controller.Close())...)
}

// CreateTopic creates a topic, with replicas assigned round-robin (see controller.Place). All brokers must be running.
//
// Errors: *topic.NameError, *topic.ExistsError, *controller.BrokerError, *BrokerDownError.
func (c *Cluster) CreateTopic(name string, partitions, replication int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed.Load() {
		return ErrClosed
	}
	id, err := topic.NewID(rand.Reader)
	if err != nil {
		return err
	}
	spec := controller.TopicSpec{Name: name, ID: id, Partitions: partitions, Replication: replication, Partitioner: c.opt.Partitioner.Name()}
	image := c.controller.Image()
	if err := controller.CheckTopic(image, spec); err != nil {
		return err
	}
	placed, err := controller.Place(image.Brokers(), partitions, replication)
	if e, ok := errors.AsType[*controller.BrokerError](err); ok && replication > len(image.Brokers()) {
		e.Reason += "; add brokers with Cluster.Start, or use package lab/stage, whose Open starts a cluster that fails over by itself"
	}
	if err != nil {
		return err
	}
	// Create the replicas' logs first. They stay unused until the topic is written to the metadata log.
	for i, a := range placed {
		for _, id := range a.Replicas {
			n, err := c.Node(id)
			if err == nil {
				err = n.Create(Partition{Topic: name, ID: i})
			}
			if err != nil {
				return err
			}
		}
	}
	if err := c.controller.CreateTopic(spec); err != nil {
		return err
	}
	for i, a := range placed {
		c.network.flushPartition(Partition{Topic: name, ID: i}, a)
	}
	return nil
}

// Appended is the result of Append and Send.
type Appended struct {
	Partition Partition
	Leader    BrokerID
	Offset    int64
	Timestamp time.Time
}

// Append appends records through the partition's leader and returns when Options.Acks is satisfied. After an error,
// the records may still be in the leader's log. To choose the partition by key, use Send.
//
// Errors: *controller.UnknownPartitionError, *BrokerDownError (call Failover), and any error of node.Node.Append.
func (c *Cluster) Append(ctx context.Context, p Partition, rs ...record.Record) (Appended, error) {
	if err := c.checkChange(ctx); err != nil {
		return Appended{}, err
	}
	n, err := c.leader(p)
	if err != nil {
		return Appended{}, err
	}
	now := time.Now
	if c.opt.Log.Now != nil {
		now = c.opt.Log.Now
	}
	format := c.opt.Log.Format
	if format == nil {
		format = record.V2
	}
	limits := commitlog.Limits{
		MaxRecordBytes: c.opt.Log.MaxRecordBytes,
		MaxKeyBytes:    c.opt.Log.MaxKeyBytes,
		MaxBatchBytes:  c.opt.Log.MaxBatchBytes,
	}
	b, err := commitlog.NewBatch(format, rs, record.Encoding{Timestamp: now(), Compression: c.opt.Log.Compression}, limits)
	if err != nil {
		return Appended{}, err
	}
	at, err := n.AppendAndWait(ctx, p, c.opt.Acks, b)
	if err != nil && c.closed.Load() {
		err = fmt.Errorf("%w: %w", ErrClosed, err)
	}
	return Appended{Partition: p, Leader: n.ID(), Offset: at.BaseOffset, Timestamp: at.Timestamp}, err
}

// Send appends a record to the partition that its key maps to, under the partitioner that the topic was created with.
// Records with a nil key go to the partitions in turn. The result names the partition even if the append fails, so that
// the caller can pass it to Failover.
//
// Errors: *topic.UnknownError, and those of Append.
func (c *Cluster) Send(ctx context.Context, topicName string, r record.Record) (Appended, error) {
	t := c.controller.Image().Topic(topicName)
	if t == nil {
		return Appended{}, &topic.UnknownError{Name: topicName}
	}
	partitioner, err := topic.PartitionerByName(t.Partitioner)
	if err != nil {
		return Appended{}, err
	}
	p := Partition{Topic: topicName, ID: c.turns.Choose(topicName, partitioner, r.Key, len(t.Partitions))}
	at, err := c.Append(ctx, p, r)
	at.Partition = p
	return at, err
}

// checkChange returns an error if a call that changes something must not start.
func (c *Cluster) checkChange(ctx context.Context) error {
	if c.closed.Load() {
		return ErrClosed
	}
	return ctx.Err()
}

// leader returns the node that leads a partition.
func (c *Cluster) leader(p Partition) (*node.Node, error) {
	a, ok := c.controller.Image().Assignment(p)
	if !ok {
		return nil, &controller.UnknownPartitionError{Partition: p}
	}
	return c.Node(a.Leader)
}

// Node returns a running broker.
func (c *Cluster) Node(id BrokerID) (*node.Node, error) {
	if n := c.network.node(id); n != nil {
		return n, nil
	}
	if c.closed.Load() {
		return nil, ErrClosed
	}
	return nil, &BrokerDownError{id}
}

// Assignment returns the leader and ISR of a partition.
func (c *Cluster) Assignment(p Partition) (replica.Assignment, error) {
	if c.closed.Load() {
		return replica.Assignment{}, ErrClosed
	}
	a, ok := c.controller.Image().Assignment(p)
	if !ok {
		return a, &controller.UnknownPartitionError{Partition: p}
	}
	return a.Clone(), nil
}

// Records reads a partition through its leader, up to the high watermark. It does not return records that are appended
// during the loop. The caller owns the records.
func (c *Cluster) Records(p Partition, from int64) iter.Seq2[record.Record, error] {
	n, err := c.leader(p)
	if err != nil {
		return func(yield func(record.Record, error) bool) { yield(record.Record{}, err) }
	}
	return n.Records(p, from)
}
