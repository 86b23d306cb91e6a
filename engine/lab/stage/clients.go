package stage

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"logbook/engine/group"
	"logbook/engine/internal/teaching/simclient"
	"logbook/engine/service"
)

// ProducerOptions configure a Producer.
type ProducerOptions struct {
	Idempotent bool // enable.idempotence
}

// Producer is a simulated producer. It sends each record with acks=all, and retries until the record is acknowledged.
// A request times out after 500 ms.
type Producer simclient.Producer

// NewProducer returns a producer, which works while the cluster runs.
func (s *Stage) NewProducer(opt ProducerOptions) *Producer {
	return (*Producer)(simclient.NewProducer(clientNetwork{s}, opt.Idempotent))
}

// Send queues a record, and does not wait for its acknowledgment.
func (p *Producer) Send(to Partition, value string) { (*simclient.Producer)(p).Send(to, value) }

// DropNextAck makes the network lose the next acknowledgment that a broker sends to the producer.
func (p *Producer) DropNextAck() { (*simclient.Producer)(p).DropNextAck() }

// Acknowledged returns the values that have been acknowledged.
func (p *Producer) Acknowledged() []string {
	return slices.Clone((*simclient.Producer)(p).Acknowledged())
}

// GroupOptions configure the consumers of a Group.
type GroupOptions struct {
	CommitFirst     bool          // commit a batch's offsets before processing it, instead of after
	MaxPollRecords  int           // max.poll.records; the default is 500
	MaxPollInterval time.Duration // max.poll.interval.ms: a consumer that works longer on a batch leaves the group; the default is 5 minutes
	ProcessingTime  time.Duration // how long one record takes
}

// Group is a simulated application: numbered consumers in one consumer group. Each polls a batch, processes its
// records and commits their offsets. The session timeout is 1 s, or 45 s with Options.KafkaTimeouts.
type Group simclient.Group

// NewGroup returns a consumer group that subscribes to a topic. None of its consumers is running yet. It panics if
// the name or an option is invalid.
func (s *Stage) NewGroup(name, topic string, opt GroupOptions) *Group {
	if err := group.CheckName(name); err != nil {
		panic(fmt.Sprintf("stage: %v", err))
	}
	if opt.MaxPollRecords < 0 || opt.ProcessingTime < 0 || opt.MaxPollInterval < 0 || opt.MaxPollInterval > group.MaxSessionTimeout {
		panic(fmt.Sprintf("stage: invalid GroupOptions %+v: none may be negative, and MaxPollInterval is at most %v", opt, group.MaxSessionTimeout))
	}
	s.warnIfUnknown(Partition{Topic: topic})

	g := simclient.NewGroup(clientNetwork{s}, name, topic, simclient.GroupOptions{
		CommitFirst: opt.CommitFirst, ProcessingTime: opt.ProcessingTime,
		MaxPollRecords: cmp.Or(opt.MaxPollRecords, 500), MaxPollInterval: cmp.Or(opt.MaxPollInterval, 5*time.Minute),
		SessionTimeout: s.timeouts.consumerSession, HeartbeatInterval: s.timeouts.consumerHeartbeat,
	})
	g.Observe(func(e simclient.Event) { s.noteProcessed(name, e) })
	return (*Group)(g)
}

// Start starts the consumer with the given number, unless it is running.
func (g *Group) Start(consumer int) { g.client().Start(consumer) }

// Kill crashes a consumer: it neither commits nor leaves the group.
func (g *Group) Kill(consumer int) {
	if g.client().Status(consumer).State == simclient.Off {
		g.stage().warn("Kill(%d) does nothing, because that consumer of the group was never started", consumer)
	}
	g.client().Kill(consumer)
}

func (g *Group) client() *simclient.Group { return (*simclient.Group)(g) }

func (g *Group) stage() *Stage { return g.client().Cluster().(clientNetwork).Stage }

// Processed returns the values that a consumer has processed, including those before its restarts.
func (g *Group) Processed(consumer int) []string {
	return slices.Clone(g.client().Processed(consumer))
}

// Committed returns the group's committed offset of a partition. It returns 0 if the group has committed none, and -1
// while it has no coordinator.
func (g *Group) Committed(p Partition) int64 {
	g.stage().checkPartition(p)
	if _, ok := g.client().Committed(p); !ok {
		return -1
	}
	return g.stage().committedOffset(g.client().Name(), p)
}

// clientNetwork implements simclient.Cluster. Cut and Slow do not affect it.
type clientNetwork struct{ *Stage }

func (n clientNetwork) After(d time.Duration, fn func()) { n.after(d, fn) }

func (clientNetwork) DropsResponse() bool { return false }

// Leader lets a client retry until the partition is created.
func (n clientNetwork) Leader(p Partition) BrokerID {
	n.warnIfUnknown(p)
	return n.leaderStatus(p).Leader
}

// AnyBroker prefers the active controller, whose metadata is current.
func (n clientNetwork) AnyBroker() BrokerID {
	if id := n.adminService().ID(); n.Up(id) {
		return id
	}
	return 0
}

// clientRequest is a request that a broker has received and not yet answered.
type clientRequest struct {
	onLost func()
	delay  time.Duration // between the racks of the client and the broker
}

func (n clientNetwork) RoundTrip(to BrokerID, onLost func(), serve func(*service.Service, func(func()))) {
	n.roundTripFrom("", to, onLost, serve)
}

// roundTripFrom is RoundTrip for a client in a rack. A cut between the racks breaks its connection.
func (s *Stage) roundTripFrom(rack string, to BrokerID, onLost func(), serve func(*service.Service, func(func()))) {
	b := s.broker(to)
	incarnation, delay := b.incarnation, s.rackLink(rack, b.rack).delay
	s.after(s.latency()+delay, func() {
		if !b.up || b.incarnation != incarnation || s.rackLink(rack, b.rack).isCut {
			onLost()
			return
		}

		request := &clientRequest{onLost, delay}
		b.requests = append(b.requests, request)
		serve(b.service, func(arrive func()) {
			if i := slices.Index(b.requests, request); i >= 0 {
				b.requests = slices.Delete(b.requests, i, i+1)
				if s.rackLink(rack, b.rack).isCut {
					arrive = onLost
				}
				s.after(s.latency()+delay, arrive)
			}
		})
	})
}
