package quorum_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/controller/quorum"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

const (
	healthEvery = 100 * time.Millisecond
	failAfter   = 6
	session     = 500 * time.Millisecond
)

// testCluster runs several controllers on one goroutine, with in-memory disks and a virtual clock that advances when
// idle.
type testCluster struct {
	t           *testing.T
	now         time.Time
	ids         []replica.BrokerID
	all         map[replica.BrokerID]*testBroker
	queue       []func()
	partitioned map[[2]replica.BrokerID]bool

	peerLists    map[replica.BrokerID][]replica.BrokerID // each broker's configured peer list; by default, all brokers
	roles        map[replica.BrokerID]metadata.Role
	racks        map[replica.BrokerID]string
	unusable     map[replica.BrokerID][]controller.Partition
	minISR       int
	drop         func(to replica.BrokerID, m controller.Message) bool // selects messages to drop
	rebuildFails bool                                                 // makes every attempt to rebuild a corrupt replica fail
	logs         map[replica.BrokerID]controller.ReportReply
	snapshot     int
	starts       byte

	acceptOldCopy bool
}

type testBroker struct {
	id       replica.BrokerID
	up       bool
	starts   int
	machine  *quorum.Controller
	disk     []record.Record
	failing  bool
	storing  bool // a write of Raft state is in flight
	assigned map[controller.Partition]replica.Assignment
	lease    time.Time
	done     map[uint64]controller.Done
	rejected []controller.Reject
	warnings []string
	rebuilt  []controller.Partition
	removed  []controller.RemoveReplicas
	sent     []controller.Message
}

func newTestCluster(t *testing.T, n int) *testCluster {
	w := &testCluster{
		t: t, now: time.Unix(1_000_000, 0), all: map[replica.BrokerID]*testBroker{}, partitioned: map[[2]replica.BrokerID]bool{},
		unusable: map[replica.BrokerID][]controller.Partition{},
	}
	for id := range replica.BrokerID(n) {
		w.ids = append(w.ids, id+1)
		w.all[id+1] = &testBroker{id: id + 1}
	}
	return w
}

// startCluster starts n brokers and waits until all are unfenced.
func startCluster(t *testing.T, n int) *testCluster {
	w := newTestCluster(t, n)
	for _, id := range w.ids {
		w.start(id)
	}
	w.runUntil("all brokers are unfenced", func() bool { return w.usable(w.ids...) })
	return w
}

func (w *testCluster) usable(ids ...replica.BrokerID) bool {
	b := w.active()
	return b != nil && !slices.ContainsFunc(ids, func(id replica.BrokerID) bool { return !b.machine.Image().Usable(id) })
}

func (w *testCluster) start(id replica.BrokerID) {
	b := w.all[id]
	w.starts++
	list := w.ids
	if only := w.peerLists[id]; only != nil {
		list = only
	}
	m, err := quorum.New(controller.Config{
		ID: id, Brokers: list, Role: w.roles[id], Rack: w.racks[id], HealthEvery: healthEvery, FailAfter: failAfter,
		RequestTimeout: session, MinInSync: w.minISR, Random: rand.NewChaCha8([32]byte{byte(id), w.starts}),
		SnapshotAfter: w.snapshot, AcceptOldCopy: w.acceptOldCopy,
		LogPosition: func(p controller.Partition) (controller.LogPosition, bool) {
			return controller.LogPosition{Partition: p, LogEndOffset: w.logs[id].LogEndOffset}, !slices.Contains(w.unusable[id], p)
		},
	}, slices.Clone(b.disk))
	require.NoError(w.t, err)
	b.starts++
	*b = testBroker{
		id: id, up: true, starts: b.starts, machine: m, disk: b.disk, assigned: map[controller.Partition]replica.Assignment{},
		done: map[uint64]controller.Done{},
	}
	w.perform(b, m.Start(w.now))
}

func (w *testCluster) kill(id replica.BrokerID) {
	w.all[id].up = false
	for _, o := range w.ids {
		if b := w.all[o]; b.up {
			w.perform(b, b.machine.Unreachable(w.now, id, "the connection ended"))
		}
	}
}

// enqueue schedules fn to run later. It is skipped if the broker stops or restarts in the meantime.
func (w *testCluster) enqueue(b *testBroker, fn func()) {
	brokerEpoch := b.starts
	w.queue = append(w.queue, func() {
		if b.up && b.starts == brokerEpoch {
			fn()
		}
	})
}

func (w *testCluster) perform(b *testBroker, effects []controller.Effect) {
	for _, e := range effects {
		switch e := e.(type) {
		case controller.Send:
			b.sent = append(b.sent, e.Message)
			to := w.all[e.To]
			if w.partitioned[[2]replica.BrokerID{b.id, e.To}] || to == nil || w.drop != nil && w.drop(e.To, e.Message) {
				continue
			}
			if q, ok := e.Message.(controller.AskReport); ok && to.up {
				reply := w.logs[e.To]
				reply.ID = q.ID
				w.perform(to, []controller.Effect{controller.Send{To: b.id, Message: reply}})
				continue
			}
			w.enqueue(to, func() { w.perform(to, to.machine.Step(w.now, b.id, e.Message)) })
		case controller.Persist:
			require.False(w.t, b.storing, "one write at a time")
			b.storing = true
			w.enqueue(b, func() {
				b.storing = false
				var err error
				if b.failing {
					err = errors.New("no space left on device")
				} else if e.Whole {
					b.disk = slices.Clone(e.RaftLog)
				} else {
					b.disk = append(b.disk, e.RaftLog...)
				}
				w.perform(b, b.machine.Persisted(w.now, err))
			})
		case controller.Decide:
			b.assigned[e.Partition] = e.Assignment
		case controller.Reject:
			b.rejected = append(b.rejected, e)
		case controller.MakeReplicas:
			w.enqueue(b, func() { w.perform(b, b.machine.ReplicasMade(w.now, e.ID, nil)) })
		case controller.RemoveReplicas:
			b.removed = append(b.removed, e)
		case controller.ReplaceReplica:
			b.rebuilt = append(b.rebuilt, e.Partition)
			if w.rebuildFails {
				continue
			}
			w.unusable[b.id] = slices.DeleteFunc(w.unusable[b.id], func(p controller.Partition) bool { return p == e.Partition })
		case controller.Lease:
			b.lease = e.Until
		case controller.Done:
			b.done[e.ID] = e
		case controller.Warn:
			b.warnings = append(b.warnings, e.Text)
		}
	}
}

// step runs one queued event, or advances the clock to the next timer.
func (w *testCluster) step() {
	if len(w.queue) > 0 {
		do := w.queue[0]
		w.queue = w.queue[1:]
		do()
		return
	}
	var next time.Time
	for _, id := range w.ids {
		if b := w.all[id]; b.up {
			next = controller.Earlier(next, b.machine.Next())
		}
	}
	if next.After(w.now) {
		w.now = next
	}
	for _, id := range w.ids {
		if b := w.all[id]; b.up && !b.machine.Next().After(w.now) {
			w.perform(b, b.machine.Tick(w.now))
		}
	}
}

func (w *testCluster) runUntil(what string, cond func() bool) {
	w.t.Helper()
	for end := w.now.Add(20 * time.Second); !cond(); w.step() {
		if w.now.After(end) {
			require.Fail(w.t, "condition not reached", what)
		}
	}
}

// runFor runs the cluster for d of virtual time.
func (w *testCluster) runFor(d time.Duration) {
	for end := w.now.Add(d); w.now.Before(end); {
		w.step()
	}
}

// active returns a broker that considers itself the active controller, or nil.
func (w *testCluster) active() *testBroker {
	for _, id := range w.ids {
		b := w.all[id]
		if b.up && b.machine.ControllerID() == id && b.machine.Quorum().Lag != nil {
			return b
		}
	}
	return nil
}

var flights = controller.Partition{Topic: "flights", ID: 0}

// createTopic creates a topic with one partition replicated on all brokers.
func (w *testCluster) createTopic(name string) error { return w.createOn(name, 1, len(w.ids)) }

func (w *testCluster) createOn(name string, partitions, replication int) error {
	spec := controller.TopicSpec{Name: name, ID: topic.ID{byte(len(name)), name[0]}, Partitions: partitions, Replication: replication, Partitioner: "murmur2"}
	return w.runCommand(func(m *quorum.Controller, id uint64) []controller.Effect { return m.CreateTopic(w.now, id, spec) })
}

func (w *testCluster) changeMember(id replica.BrokerID, kind controller.MemberChangeKind) error {
	return w.runCommand(func(m *quorum.Controller, command uint64) []controller.Effect {
		return m.ChangeMember(w.now, command, controller.MemberChange{Broker: id, Kind: kind})
	})
}

// runCommand gives the active controller a command, and waits for its outcome.
func (w *testCluster) runCommand(give func(m *quorum.Controller, id uint64) []controller.Effect) error {
	w.runUntil("a controller is active", func() bool { return w.active() != nil })
	b := w.active()
	id := uint64(len(b.done) + 1000)
	w.perform(b, give(b.machine, id))
	w.runUntil("the command completes", func() bool { _, ok := b.done[id]; return ok })
	return b.done[id].Err
}

// assignment returns a partition's assignment according to the active controller.
func (w *testCluster) assignment(p controller.Partition) replica.Assignment {
	b := w.active()
	if b == nil {
		return replica.Assignment{}
	}
	a, _ := b.machine.Image().Assignment(p)
	return a
}

// isolate partitions a broker from all others, or reconnects it.
func (w *testCluster) isolate(id replica.BrokerID, cut bool) {
	for _, o := range w.ids {
		if o != id {
			w.partitioned[[2]replica.BrokerID{id, o}], w.partitioned[[2]replica.BrokerID{o, id}] = cut, cut
		}
	}
}
