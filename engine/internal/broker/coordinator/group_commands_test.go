package coordinator_test

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"strings"
	"time"

	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
)

const rebalanceTimeout = 30 * time.Second

// member is what a consumer remembers of the coordinator's responses.
type member struct {
	id         string
	instance   string
	generation int32 // the member epoch, in the consumer and share protocols
	owned      []partition
}

func (s *story) member(name string) *member {
	if s.members[name] == nil {
		s.members[name] = &member{owned: []partition{}}
	}
	return s.members[name]
}

// identity returns how the sender of a commit identifies itself: as the member that the option
// member names, or as no member at all.
func (s *story) identity(c *command) group.ClassicRequest {
	name, ok := c.options["member"]
	if !ok {
		return group.ClassicRequest{Generation: -1}
	}

	m := s.member(name)
	generation := c.number(c.option("generation", fmt.Sprint(m.generation)))
	return group.ClassicRequest{
		Member: cmp.Or(m.id, name), Instance: m.instance, Generation: int32(generation),
	}
}

func (c *command) topics() []string { return strings.Split(c.option("topics", "flights"), ",") }

func (s *story) native(c *command) {
	kind, name, m := group.Kind(c.args[0]), c.args[1], s.member(c.args[2])
	b := c.sendToCoordinator(name)
	r := group.Request{Kind: kind, Member: m.id, Generation: m.generation, Offsets: c.offsets}

	switch kind {
	case group.Join:
		r.NewMember, r.Topics, r.RebalanceTimeout = c.args[2], c.topics(), rebalanceTimeout
		r.SessionTimeout = c.duration(c.option("session", "10s"))
		cancel := b.Join(name, r, func(reply coordinator.GroupReply, err error) {
			if err == nil {
				m.id, m.generation = reply.Member, reply.Generation
			}
			c.respond(err, "generation %d", reply.Generation)
		})
		if c.has("cancel") {
			cancel()
		}
	case group.Sync:
		b.Group(name, r, func(reply coordinator.GroupReply, err error) {
			c.respond(err, "assigned %v", reply.Partitions)
		})
	default:
		b.Group(name, r, func(_ coordinator.GroupReply, err error) { c.done(err) })
	}
}

func (s *story) classic(c *command) {
	name, m := c.args[1], s.member(c.args[2])
	b := c.sendToCoordinator(name)
	m.instance = c.option("instance", m.instance)
	q := group.ClassicRequest{Member: m.id, Instance: m.instance, Generation: m.generation}

	switch c.args[0] {
	case "join":
		b.JoinClassic(name, classicJoin(c, m), func(r group.ClassicReply) {
			if r.Err == nil {
				m.id, m.generation = r.Member, r.Generation
			}
			c.respond(r.Err, "generation %d%s", r.Generation, describeLeadership(r))
		})
	case "sync":
		q.Assignments = map[string][]byte{}
		for to, list := range c.options {
			q.Assignments[s.member(to).id] = encodeAssignment(c, list)
		}
		b.SyncClassic(name, q, func(r group.ClassicReply) {
			c.respond(r.Err, "assigned %v", group.ParseAssignment(r.Assignment))
		})
	case "heartbeat":
		b.HeartbeatClassic(name, q, c.done)
	case "leave":
		b.LeaveClassic(name, q, c.done)
	default:
		s.t.Fatalf("unknown request in %q", c.line)
	}
}

func classicJoin(c *command, m *member) group.ClassicJoin {
	// A subscription is a version, a list of topics, and user data.
	subscription := binary.BigEndian.AppendUint32([]byte{0, 0}, uint32(len(c.topics())))
	for _, name := range c.topics() {
		subscription = appendString(subscription, name)
	}
	subscription = append(subscription, 0, 0, 0, 0)

	return group.ClassicJoin{
		Member: m.id, ClientID: c.args[2], Instance: m.instance,
		Session: c.duration(c.option("session", "10s")), Rebalance: rebalanceTimeout,
		ProtocolType: c.option("type", "consumer"),
		Protocols:    []group.Protocol{{Name: "range", Metadata: subscription}},
	}
}

func describeLeadership(r group.ClassicReply) string {
	if len(r.Members) == 0 {
		return ""
	}
	id := func(m group.ClassicMember) string { return m.ID }
	return ", leader of " + joinEach(r.Members, " and ", id)
}

// encodeAssignment encodes a comma-separated list of partitions as Kafka's consumers do.
func encodeAssignment(c *command, list string) []byte {
	words := strings.Split(list, ",")
	b := binary.BigEndian.AppendUint32([]byte{0, 0}, uint32(len(words)))
	for _, word := range words {
		p := c.partition(word)
		b = appendString(b, p.Topic)
		b = binary.BigEndian.AppendUint32(b, 1)
		b = binary.BigEndian.AppendUint32(b, uint32(p.ID))
	}
	return b
}

func appendString(b []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
}

// heartbeatFields returns the epoch and topics of a heartbeat in the consumer and share protocols,
// whose members join and leave by heartbeat too.
func heartbeatFields(c *command, m *member) (epoch int32, topics []string) {
	switch c.args[0] {
	case "join":
		return 0, c.topics()
	case "leave":
		return -1, nil
	}
	return m.generation, nil
}

func (m *member) onHeartbeat(c *command) func(group.ConsumerReply, error) {
	return func(r group.ConsumerReply, err error) {
		if err != nil || c.args[0] == "leave" {
			c.done(err)
			return
		}

		m.id, m.generation = r.Member, r.Epoch
		if r.Assigned != nil {
			m.owned = r.Assigned
		}
		c.respond(nil, "epoch %d, assigned %v", r.Epoch, m.owned)
	}
}

func (s *story) consumer(c *command) {
	name, m := c.args[1], s.member(c.args[2])
	b := c.sendToCoordinator(name)
	if c.args[0] == "check" {
		b.CheckConsumer(name, m.id, int32(c.number(c.options["epoch"])), c.done)
		return
	}

	q := group.ConsumerHeartbeat{Member: c.args[2], Patience: rebalanceTimeout, Owned: m.owned}
	q.Epoch, q.Topics = heartbeatFields(c, m)
	if pattern, ok := c.options["pattern"]; ok {
		q.Pattern, q.Topics = &pattern, nil
	}
	b.HeartbeatConsumer(name, q, m.onHeartbeat(c))
}

func (s *story) share(c *command) {
	name, m := c.args[1], s.member(c.args[2])
	q := group.ShareHeartbeat{Member: c.args[2]}
	q.Epoch, q.Topics = heartbeatFields(c, m)
	c.sendToCoordinator(name).HeartbeatShare(name, q, m.onHeartbeat(c))
}

func (s *story) find(c *command) {
	c.sendTo(s.broker(1)).FindCoordinator(c.args[0], func(id brokerID, err error) {
		c.respond(err, "broker %d", id)
	})
}

func (s *story) listGroups(c *command) {
	b := c.sendTo(s.broker(1))
	respond := func(names []string, err error) { c.respond(err, "%v", names) }

	switch {
	case c.has("local"):
		b.ListGroups(respond)
	case c.has("kinds"):
		b.ClassicGroups(func(all []coordinator.ClassicGroup, err error) {
			c.respond(err, "%s", joinEach(all, "; ", func(d coordinator.ClassicGroup) string {
				return fmt.Sprintf("%s: %s, %s", d.Name, d.ProtocolType, d.State)
			}))
		})
	case c.options["limit"] != "":
		b.Coordinated(c.number(c.options["limit"]), func(some []coordinator.GroupDescription, all int) {
			names := joinEach(some, " ", func(d coordinator.GroupDescription) string { return d.Name })
			c.respond(nil, "[%s] of %d", names, all)
		})
	default:
		b.Groups(respond)
	}
}

func (s *story) describe(c *command) {
	name := c.args[0]
	c.sendToCoordinator(name).DescribeGroup(name, func(d coordinator.GroupDescription, err error) {
		text := fmt.Sprintf("%s, generation %d", d.State, d.Generation)
		for _, m := range d.Members {
			text += fmt.Sprintf("; %s has %v", m.ID, m.Partitions)
		}
		for _, o := range d.Offsets {
			text += fmt.Sprintf("; %s=%d, lag %d", o.Partition, o.Offset, o.Lag)
		}
		for _, o := range d.Uncommitted {
			text += fmt.Sprintf("; %s uncommitted, lag %d", o.Partition, o.Lag)
		}
		c.respond(err, "%s", text)
	})
}

// inspect describes a group as the admin requests of Kafka's three protocols do.
func (s *story) inspect(c *command) {
	name := c.args[1]
	b := c.sendToCoordinator(name)

	switch c.args[0] {
	case "classic":
		b.DescribeClassic(name, func(d coordinator.ClassicGroup, err error) {
			c.respond(err, "%s, type %s, protocol type %s, members: %d",
				d.State, d.Type, d.ProtocolType, len(d.Members))
		})
	case "consumer":
		b.DescribeConsumer(name, func(d coordinator.ConsumerGroup, err error) {
			c.respond(err, "%s, epoch %d, members: %d", d.State, d.Epoch, len(d.Members))
		})
	case "share":
		b.DescribeShare(name, func(d coordinator.ShareGroup, err error) {
			c.respond(err, "%s, epoch %d, members: %d", d.State, d.Epoch, len(d.Members))
		})
	}
}

func (s *story) deleteGroup(c *command) {
	c.sendToCoordinator(c.args[0]).DeleteGroup(c.args[0], c.done)
}
