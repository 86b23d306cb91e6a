package coordinator_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

type (
	brokerID  = coordinator.BrokerID
	partition = coordinator.Partition
)

var startTime = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)

// cluster is two brokers on one goroutine. It plays the scheduler, the clock, the network and the
// controller, so every run of a transcript gives the same output.
type cluster struct {
	t       *testing.T
	out     strings.Builder
	brokers []*broker
	tasks   []func()

	now        time.Time
	printedNow time.Time

	paused   map[string]bool // by kind of traffic
	isolated brokerID
	held     []packet
	markers  []packet // every marker that one broker has sent to the other

	image           *metadata.Image
	groupPartitions int
	rebalanceDelay  time.Duration
	minISR          int
	lastProducerID  int64
	showLog         bool
}

// packet is a message between brokers.
type packet struct {
	kind     string
	from, to brokerID
	deliver  func()
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{
		t: t, now: startTime, printedNow: startTime,
		paused: map[string]bool{}, image: new(metadata.Image), minISR: 1,
	}
	c.publish(
		metadata.Record{Broker: &metadata.BrokerRecord{ID: 1}},
		metadata.Record{Broker: &metadata.BrokerRecord{ID: 2}},
	)
	return c
}

func (c *cluster) broker(id brokerID) *broker { return c.brokers[id-1] }

// printf adds a line of output, after the time if that has changed since the last line.
func (c *cluster) printf(format string, args ...any) {
	if c.now.After(c.printedNow) {
		c.printedNow = c.now
		fmt.Fprintf(&c.out, "  at %v:\n", c.now.Sub(startTime))
	}
	fmt.Fprintf(&c.out, "  "+format+"\n", args...)
}

func (c *cluster) enqueue(task func()) { c.tasks = append(c.tasks, task) }

// settle runs tasks until there are none.
func (c *cluster) settle() {
	for steps := 0; len(c.tasks) > 0; steps++ {
		require.Less(c.t, steps, 100_000, "the brokers never become idle")

		task := c.tasks[0]
		c.tasks = c.tasks[1:]
		task()

		for _, b := range c.brokers {
			b.printLogChanges()
		}
	}
}

// advance moves the clock forward, stopping at every timer on the way.
func (c *cluster) advance(d time.Duration) {
	for end := c.now.Add(d); c.now.Before(end); {
		next := end
		for _, b := range c.brokers {
			for _, at := range []time.Time{b.timers.Next(), b.node.NextTick()} {
				if at.After(c.now) && at.Before(next) {
					next = at
				}
			}
		}

		c.now = next
		c.tick()
	}
}

// tick fires the timers that are due.
func (c *cluster) tick() {
	for _, b := range c.brokers {
		b.node.Tick()
		c.settle()
		b.timers.Tick(c.now)
		c.settle()
	}
}

// send delivers a packet, or holds it until the network lets it pass.
func (c *cluster) send(p packet) {
	if c.paused[p.kind] || c.isolated == p.from || c.isolated == p.to {
		c.held = append(c.held, p)
		return
	}
	c.enqueue(p.deliver)
}

func (c *cluster) sendHeld() {
	held := c.held
	c.held = nil
	for _, p := range held {
		c.send(p)
	}
}

// publish changes the metadata, and tells every broker that is not isolated.
func (c *cluster) publish(records ...metadata.Record) {
	image, err := c.image.Apply(records...)
	require.NoError(c.t, err)

	c.image = image
	for _, b := range c.brokers {
		if b.id != c.isolated {
			b.applyMetadata(image)
		}
	}
}

// createTopic creates a topic, or adds partitions to it. The first of a partition's replicas leads.
func (c *cluster) createTopic(name string, partitions int, replicas func(id int) []brokerID) {
	r := &metadata.TopicRecord{Name: name, Partitioner: topic.Murmur2.Name(), Version: 1}
	if deleted := c.image.Deleted(name); deleted != nil {
		r.Version, r.Epoch = deleted.Version+1, deleted.Epoch+1
	}
	copy(r.ID[:], fmt.Sprint(r.Version, name))
	if t := c.image.Topic(name); t != nil {
		r = t.Record()
	}

	records := []metadata.Record{{Topic: r}}
	for ; r.Partitions < partitions; r.Partitions++ {
		on := replicas(r.Partitions)
		records = append(records, assignmentRecord(partition{Topic: name, ID: r.Partitions},
			replica.Assignment{Version: 1, Leader: on[0], LeaderEpoch: r.Epoch, Replicas: on, ISR: on}))
	}
	c.publish(records...)
}

func (c *cluster) deleteTopic(name string) {
	r := c.image.Topic(name).Record()
	r.Deleted = true
	r.Version++
	c.publish(metadata.Record{Topic: r})
}

func assignmentRecord(p partition, a replica.Assignment) metadata.Record {
	return metadata.Record{
		Partition: &metadata.PartitionRecord{Topic: p.Topic, Partition: p.ID, Assignment: a},
	}
}

func (c *cluster) assignment(p partition) replica.Assignment {
	a, ok := c.image.Assignment(p)
	require.True(c.t, ok, "%s does not exist", p)
	return a.Clone()
}

func (c *cluster) leader(p partition) *broker { return c.broker(c.assignment(p).Leader) }

// elect starts a new leader epoch in p. An isolated broker leaves the ISR.
func (c *cluster) elect(p partition, leader brokerID) {
	a := c.assignment(p)
	a.Version++
	a.LeaderEpoch++
	a.Leader = leader
	a.ISR = slices.DeleteFunc(a.ISR, func(id brokerID) bool { return id == c.isolated })
	c.publish(assignmentRecord(p, a))
}

// changeISR accepts an ISR change, unless the assignment has changed since it was proposed.
func (c *cluster) changeISR(p partition, a replica.Assignment) {
	if a.Version == c.assignment(p).Version+1 {
		c.publish(assignmentRecord(p, a))
	}
}

// restart stops a broker and starts it again. It keeps its partitions, in a new leader epoch.
func (c *cluster) restart(id brokerID) {
	old := c.broker(id)
	old.close()

	var elections []metadata.Record
	for p, a := range c.image.Assignments() {
		if a.Leader == id {
			a.Version++
			a.LeaderEpoch++
			elections = append(elections, assignmentRecord(p, a))
		}
	}

	b := openBroker(c, id, old.disk.LosePower())
	c.brokers[id-1] = b
	b.node.OpenReplicas(c.image.ReplicasOn(id)...)
	c.publish(elections...)
}
