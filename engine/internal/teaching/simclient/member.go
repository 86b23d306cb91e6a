package simclient

import (
	"errors"
	"maps"
	"time"

	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/service"
)

// coordinatorTimeout is how long a Member waits for a response.
const coordinatorTimeout = 6 * time.Second

// Member is the client's side of the group protocol. Its owner decides when to send each request.
type Member struct {
	Network Network
	Group   string
	OnSend  func(r group.Request) // if set, is called when a request leaves for the coordinator

	ID          string // empty until the member has joined, and after the coordinator has forgotten it
	Generation  int32
	Coordinator service.BrokerID // the broker that the last request went to
	Joined      bool             // the member has its assignment, and has not been told to rejoin
	Expirations int              // how many times the coordinator has not known the member's ID

	pending int   // requests that await a response
	epoch   int32 // the highest coordinator epoch seen, which fences stale coordinators
}

type groupReply = func(coordinator.GroupReply, error)

// Busy reports whether a request awaits its response.
func (m *Member) Busy() bool { return m.pending > 0 }

// Join asks to be part of the group's next generation. After it succeeds, call Resume.
func (m *Member) Join(r group.Request, done func(error)) {
	r.Kind, r.Member = group.Join, m.ID
	m.call(r, func(s *service.Service, reply groupReply) { s.Coordinator().Join(m.Group, r, reply) }, func(reply coordinator.GroupReply, err error) {
		if err == nil {
			m.ID, m.Generation = reply.Member, reply.Generation
		}
		m.handleError(err)
		done(err)
	})
}

// Resume fetches the member's assignment and the group's committed offsets. If it fails, the member must join again.
func (m *Member) Resume(done func(assigned []service.Partition, committed map[service.Partition]int64, err error)) {
	m.request(group.Request{Kind: group.Sync}, func(synced coordinator.GroupReply, err error) {
		if err != nil {
			done(nil, nil, err)
			return
		}
		var offsets map[service.Partition]int64
		known := m.epoch
		m.call(group.Request{}, func(s *service.Service, reply groupReply) {
			s.Coordinator().Committed(m.Group, known, func(all map[service.Partition]int64, err error) {
				offsets = maps.Clone(all)
				reply(coordinator.GroupReply{Epoch: known}, err)
			})
		}, func(_ coordinator.GroupReply, err error) {
			m.Joined = err == nil
			done(synced.Partitions, offsets, err)
		})
	})
}

// Heartbeat renews the member's session. It clears Joined if a rebalance has begun.
func (m *Member) Heartbeat() {
	m.request(group.Request{Kind: group.Heartbeat}, func(coordinator.GroupReply, error) {})
}

// Commit stores offsets.
func (m *Member) Commit(offsets map[service.Partition]int64, done func(error)) {
	m.request(group.Request{Kind: group.Commit, Offsets: offsets}, func(_ coordinator.GroupReply, err error) { done(err) })
}

// Leave gives up the member's partitions.
func (m *Member) Leave() {
	m.Joined = false
	m.request(group.Request{Kind: group.Leave}, func(coordinator.GroupReply, error) {})
}

// request sends a request in the member's current generation.
func (m *Member) request(r group.Request, then groupReply) {
	r.Member, r.Generation = m.ID, m.Generation
	m.call(r, func(s *service.Service, reply groupReply) { s.Coordinator().Group(m.Group, r, reply) }, func(reply coordinator.GroupReply, err error) {
		if m.ID == r.Member && m.Generation == r.Generation { // otherwise the member has joined again meanwhile
			m.handleError(err)
		}
		then(reply, err)
	})
}

// call finds the coordinator and has it serve a request, with a timeout. r describes the request to OnSend.
func (m *Member) call(r group.Request, serve func(s *service.Service, reply groupReply), then groupReply) {
	m.pending++
	done := false
	finish := func(reply coordinator.GroupReply, err error) {
		if !done {
			done = true
			m.pending--
			then(reply, err)
		}
	}
	m.Network.After(coordinatorTimeout, func() { finish(coordinator.GroupReply{}, ErrTimeout) })
	unavailable := func() { finish(coordinator.GroupReply{}, ErrNoCoordinator) }
	m.findCoordinator(unavailable, func(id service.BrokerID) {
		m.Coordinator = id
		if m.OnSend != nil {
			m.OnSend(r)
		}
		m.Network.RoundTrip(id, unavailable, func(s *service.Service, back func(func())) {
			serve(s, func(reply coordinator.GroupReply, err error) {
				if m.Network.DropsResponse() {
					return
				}
				back(func() {
					if err == nil && reply.Epoch < m.epoch {
						err = ErrNoCoordinator
					}
					m.epoch = max(m.epoch, reply.Epoch)
					finish(reply, err)
				})
			})
		})
	})
}

func (m *Member) findCoordinator(unavailable func(), found func(service.BrokerID)) {
	ask := m.Network.AnyBroker()
	if ask == 0 {
		unavailable()
		return
	}
	m.Network.RoundTrip(ask, unavailable, func(s *service.Service, back func(func())) {
		s.Coordinator().FindCoordinator(m.Group, func(id service.BrokerID, err error) {
			back(func() {
				if err != nil || id == 0 || !m.Network.Up(id) {
					unavailable()
					return
				}
				found(id)
			})
		})
	})
}

// handleError makes the member rejoin if the error requires it.
func (m *Member) handleError(err error) {
	e, ok := errors.AsType[*failure.Error](err)
	if !ok {
		return
	}
	switch e.Code {
	case failure.UnknownMember:
		m.ID, m.Joined = "", false
		m.Expirations++
	case failure.Rejoin:
		m.Joined = false
	}
}
