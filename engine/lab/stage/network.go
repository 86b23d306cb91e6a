package stage

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"logbook/engine/replica"
	"logbook/engine/service"
)

// Cut isolates a broker: messages between it and the other brokers are silently dropped. Clients still reach it.
func (s *Stage) Cut(id BrokerID) {
	s.resumeLoads()
	s.isolated[s.broker(id).id] = true
	for _, o := range s.brokers {
		if o.id != id {
			s.cut[[2]BrokerID{id, o.id}], s.cut[[2]BrokerID{o.id, id}] = true, true
		}
	}
}

// isolatedFromAll reports whether a broker was cut off, and Join has restored none of its links.
func (s *Stage) isolatedFromAll(b *broker) bool {
	return s.isolated[b.id] && !slices.ContainsFunc(s.brokers, func(o *broker) bool { return o != b && !s.cut[[2]BrokerID{b.id, o.id}] })
}

// Join restores the link between two brokers.
func (s *Stage) Join(a, b BrokerID) {
	s.resumeLoads()
	a, b = s.broker(a).id, s.broker(b).id
	delete(s.cut, [2]BrokerID{a, b})
	delete(s.cut, [2]BrokerID{b, a})
}

// Reconnect ends one broker's network isolation. Other isolated brokers stay isolated.
func (s *Stage) Reconnect(id BrokerID) {
	delete(s.isolated, s.broker(id).id)
	for _, other := range s.brokers {
		if !s.isolated[other.id] {
			s.Join(id, other.id)
		}
	}
}

// Heal removes all network partitions, the delays of Slow, and stalls of replication.
func (s *Stage) Heal() {
	s.resumeLoads()
	clear(s.isolated)
	clear(s.cut)
	clear(s.slow)
	clear(s.lagging)
	for _, link := range s.rackLinks {
		link.isCut = false
	}
}

// StallReplication keeps a broker from fetching as a follower until Heal is called, as a slow disk
// would. It still sends heartbeats, votes in the controller quorum, and serves the partitions that
// it leads. Its leaders remove it from their ISRs after Options.LagTimeout.
func (s *Stage) StallReplication(id BrokerID) {
	s.resumeLoads()
	s.lagging[s.broker(id).id] = true
}

// Slow delays the messages from and to a broker.
func (s *Stage) Slow(id BrokerID, by time.Duration) {
	if by < 0 {
		panic(fmt.Sprintf("stage: the delay %v is negative; use 0 for none", by))
	}
	s.resumeLoads()
	s.slow[s.broker(id).id] = by
}

// Message is a message in flight between two brokers. Its fields are read-only.
type Message struct {
	From, To BrokerID
	Body     service.PeerMessage
	Arrives  time.Duration // the virtual time at which the message is due to arrive
	Held     bool
	Dropped  bool // the message was dropped explicitly, or lost to a network partition or the receiver's crash

	stage     *Stage
	delivered bool
	onArrival func()
}

// Kind returns "Fetch", "FetchResponse" or "NewLeader" for a replication message, and the name of the Go type for any other.
func (m *Message) Kind() string {
	var body any = m.Body
	switch b := m.Body.(type) {
	case service.ControllerMessage:
		body = b.Message
	case service.ReplicaMessage:
		switch b.Message.Kind {
		case replica.Fetch:
			return "Fetch"
		case replica.Frames, replica.Diverging, replica.Refused:
			return "FetchResponse"
		case replica.Lead:
			return "NewLeader"
		}
	}
	_, name, _ := strings.Cut(reflect.TypeOf(body).String(), ".")
	return name
}

// Drop discards the message, unless it has been delivered.
func (m *Message) Drop() { m.Held, m.Dropped = false, !m.delivered }

// Hold keeps the message from arriving until Release is called. Later messages overtake it.
func (m *Message) Hold() { m.Held = !m.delivered && !m.Dropped }

// Release delivers a held message after Options.Latency.
func (m *Message) Release() {
	if m.Held {
		m.Held = false
		m.deliverAfter(m.stage.opt.Latency)
	}
}

func (m *Message) deliverAfter(delay time.Duration) {
	s := m.stage
	m.Arrives = s.Now() + delay
	if m.Dropped {
		return
	}
	s.schedule(s.broker(m.To), delay, func() {
		if !m.Held && !m.Dropped && !m.delivered && m.Arrives <= s.Now() {
			m.delivered = true
			m.onArrival()
			s.Service(m.To).Deliver(m.From, m.Body)
		}
	})
}

// Messages returns the messages in flight, oldest first. A dropped message is listed until it would have arrived.
func (s *Stage) Messages() []*Message {
	s.pruneMessages()
	return slices.Clone(s.messages)
}

// InFlight returns the messages of one kind (see Message.Kind) on one link that can still arrive, oldest first.
func (s *Stage) InFlight(from, to BrokerID, kind string) []*Message {
	s.warnIfNoBroker(from)
	s.warnIfNoBroker(to)
	if !s.kinds[kind] {
		s.warn("no message of kind %q has been sent; the kinds so far are %q", kind, slices.Sorted(maps.Keys(s.kinds)))
	}
	return slices.DeleteFunc(s.Messages(), func(m *Message) bool { return m.Dropped || m.From != from || m.To != to || m.Kind() != kind })
}

func (s *Stage) pruneMessages() {
	now := s.Now()
	s.messages = slices.DeleteFunc(s.messages, func(m *Message) bool { return m.delivered || m.Dropped && m.Arrives <= now })
}

func (s *Stage) send(from *broker, to BrokerID, body service.PeerMessage) error {
	if !s.Up(to) {
		return fmt.Errorf("broker %d is down", to)
	}
	if !from.up { // a stopped broker can still be called through Stage.Service
		return fmt.Errorf("broker %d is down", from.id)
	}
	m := &Message{From: from.id, To: to, Body: body, Dropped: s.cut[[2]BrokerID{from.id, to}], stage: s, onArrival: s.raft.recordSend(from.id, to, body)}
	if len(s.messages) == cap(s.messages) {
		s.pruneMessages()
	}
	s.messages = append(s.messages, m)

	kind := m.Kind()
	s.kinds[kind] = true
	if kind == "Fetch" && s.lagging[from.id] || kind == "FetchResponse" && s.lagging[to] {
		m.Drop()
	}
	m.deliverAfter(s.linkLatency(from.id, to) + s.slow[from.id] + s.slow[to])
	return nil
}
