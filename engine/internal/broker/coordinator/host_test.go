package coordinator_test

import (
	"cmp"
	"errors"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/schedule"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/replica"
	"logbook/engine/vfs"
)

const (
	writeTimeout = 5 * time.Second
	never        = 1000 * time.Hour // longer than any transcript
)

// broker is the Host of one Coordinator. Its logs and their replication are real, on a disk in
// memory.
type broker struct {
	*coordinator.Coordinator

	c        *cluster
	id       brokerID
	image    *metadata.Image // falls behind while the broker is isolated
	node     *node.Node
	disk     *faultyDisk
	timers   schedule.Timers
	leaseErr error
	closed   bool
	printed  map[partition]node.PartitionState
}

func openBroker(c *cluster, id brokerID, disk *vfs.Mem) *broker {
	b := &broker{
		c: c, id: id, image: new(metadata.Image), disk: &faultyDisk{Mem: disk, c: c},
		printed: map[partition]node.PartitionState{},
	}
	now := func() time.Time { return c.now }

	var err error
	b.node, err = node.Open(node.Options{
		ID: id, Dir: "data", Go: c.enqueue, Pump: c.settle, Send: b.replicate, MinISR: b.MinISR,
		Propose: func(p partition, a replica.Assignment) { c.enqueue(func() { c.changeISR(p, a) }) },
		Log:     commitlog.Options{FS: b.disk, Now: now, SegmentBytes: 64 << 10},
		Replica: replica.Config{WriteTimeout: writeTimeout, Heartbeat: never, Retry: never},
	})
	require.NoError(c.t, err)

	handler := slog.NewTextHandler(logPrinter{b}, &slog.HandlerOptions{ReplaceAttr: omitNoise})
	b.Coordinator = coordinator.New(coordinator.Config{
		ID: id, GroupPartitions: c.groupPartitions, InitialRebalanceDelay: c.rebalanceDelay,
		WriteTimeout: writeTimeout, Node: b.node, Timers: &b.timers, Now: now,
		Random: rand.NewChaCha8([32]byte{byte(id)}),
		Logger: slog.New(handler),
		NewGroup: func(name string, counts map[string]int) group.Machine {
			return group.New(name, counts)
		},
		RestoreGroup: func(state []byte, counts map[string]int, now time.Time) (group.Machine, error) {
			return group.Restore(state, counts, now)
		},
	}, b)
	return b
}

func (b *broker) close() {
	b.closed = true
	b.Close(fault.Unavailable("broker %d is shutting down", b.id))
	require.NoError(b.c.t, b.node.Close())
	b.timers.Close()
	b.c.settle()
}

func (b *broker) replicate(p partition, m replica.Message) error {
	b.c.send(packet{"replication", m.From, m.To, func() { b.c.broker(m.To).node.Deliver(p, m) }})
	return nil
}

// applyMetadata brings the broker's replicas and its coordinator up to date with image.
func (b *broker) applyMetadata(image *metadata.Image) {
	old := b.image
	b.image = image

	for _, p := range b.node.Partitions() {
		if image.Topic(p.Topic) == nil {
			require.NoError(b.c.t, b.node.Remove(p))
		}
	}
	if image.Lost(old) {
		b.TopicsDeleted()
	}

	for _, p := range image.ReplicasOn(b.id) {
		if !b.node.Has(p) {
			require.NoError(b.c.t, b.node.Create(p))
		}

		a, _ := image.Assignment(p)
		if was, _ := old.Assignment(p); a.Version == was.Version {
			continue
		}
		b.node.Assign(p, a)
		if p.Topic == coordinator.GroupsTopic {
			b.Assigned(p, a)
		}
	}
}

func (b *broker) Image() *metadata.Image { return b.image }
func (b *broker) Members() []brokerID    { return b.image.Brokers() }
func (b *broker) Alive(id brokerID) bool { return id != b.c.isolated }
func (b *broker) Leased(partition) error { return b.leaseErr }
func (b *broker) CheckCurrent() error    { return b.leaseErr }
func (b *broker) Closed() bool           { return b.closed }

func (b *broker) MinISR(_ partition, replicas int) int { return min(b.c.minISR, replicas) }

func (b *broker) Run(f func()) bool {
	if !b.closed {
		b.c.enqueue(f)
	}
	return !b.closed
}

func (b *broker) Work(f func()) {
	if !b.Run(f) {
		f()
	}
}

func (b *broker) Fail(err error) error {
	if err == nil {
		return nil
	}
	return b.AsError(err)
}

func (b *broker) AsError(err error) *failure.Error {
	if e, ok := errors.AsType[*failure.Error](err); ok || err == nil {
		return e
	}
	code, _ := fault.Of(err)
	return &failure.Error{Code: code, Message: err.Error(), Err: err}
}

// MakeTopic replicates each partition on both brokers, which take turns to lead.
func (b *broker) MakeTopic(spec controller.TopicSpec, done func(error)) {
	b.c.createTopic(spec.Name, spec.Partitions, func(id int) []brokerID {
		return [][]brokerID{{1, 2}, {2, 1}}[id%2]
	})
	done(nil)
}

func (b *broker) Call(
	limit time.Duration, to brokerID,
	request func(uint64) coordinator.Message, done func(coordinator.Message, error),
) {
	answered := false
	answer := func(m coordinator.Message, err error) {
		if !answered {
			answered = true
			done(m, err)
		}
	}
	b.timers.Set(b.c.now.Add(cmp.Or(limit, writeTimeout)), func() {
		answer(nil, fault.Unavailable("broker %d does not respond", to))
	})

	m := request(1)
	p := packet{"requests", b.id, to, func() {
		known := b.c.broker(to).Deliver(m, func(response coordinator.Message) {
			b.c.send(packet{"responses", to, b.id, func() { answer(response, nil) }})
		})
		require.True(b.c.t, known, "the coordinator ignores %T", m)
	}}
	if _, ok := m.(coordinator.TransactionEnd); ok {
		p.kind = "markers"
		b.c.markers = append(b.c.markers, p)
	}
	b.c.send(p)
}

func (b *broker) Progress(id brokerID, ps []partition, done func([]coordinator.Progress)) {
	b.reportProgress(ps, func(partition) *broker { return b.c.broker(id) }, done)
}

func (b *broker) LeadersProgress(ps []partition, done func([]coordinator.Progress)) {
	b.reportProgress(ps, b.c.leader, done)
}

func (b *broker) reportProgress(
	ps []partition, ask func(partition) *broker, done func([]coordinator.Progress),
) {
	var reports []coordinator.Progress
	for _, p := range ps {
		r := coordinator.Progress{HighWatermark: -1}
		if s, err := ask(p).node.PartitionState(p); err == nil && b.Alive(ask(p).id) {
			r = coordinator.Progress{
				Leads: true, LogStartOffset: s.LogStartOffset, LogEndOffset: s.LogEndOffset,
				HighWatermark: s.HighWatermark,
			}
		}
		reports = append(reports, r)
	}
	b.Work(func() { done(reports) })
}

func (b *broker) NewProducerID() (int64, error) {
	b.c.lastProducerID++
	return b.c.lastProducerID, nil
}

func (b *broker) EndInPartition(p partition, end node.End, done func(error)) {
	if err := b.image.Check(p); err != nil {
		done(b.Fail(err))
		return
	}

	b.c.printf("%d gets the %s marker for %s", b.id, outcome(end.Marker.Commit), p)
	b.node.EndTransaction(p, end, func(err error) { done(b.Fail(err)) })
}
