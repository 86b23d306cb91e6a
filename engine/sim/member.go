package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"logbook/engine/group"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// This file simulates the members of a consumer group. They subscribe to the workload's topics and talk to the real
// group coordinator.

const (
	groupName   = "g"
	memberCount = 3
)

var errNoCoordinator = errors.New("sim: no group coordinator is available")

// member is a group member that joins, sends heartbeats, fetches and commits.
type member struct {
	w           *world
	n           int
	id          string
	generation  int32
	joined      bool
	positions   map[topic.Partition]int64
	busy        bool
	silent      bool // the member is frozen: it sends nothing and keeps its stale assignment
	beats       int
	expirations int   // how many times the coordinator has expired this member's session
	epoch       int32 // the highest coordinator epoch seen, which fences stale coordinators
}

func newMember(w *world, n int) *member {
	m := &member{w: w, n: n, positions: map[topic.Partition]int64{}}
	w.runEvery(400*time.Millisecond, m.tick)
	return m
}

// call finds the coordinator and sends it a request, with a timeout.
func (m *member) call(fn func(s *service.Service, reply func(service.GroupReply, error)), then func(service.GroupReply, error)) {
	m.busy = true
	done := false
	finish := func(r service.GroupReply, err error) {
		if !done {
			done, m.busy = true, false
			then(r, err)
		}
	}
	m.w.runAfter(6*time.Second, func() { finish(service.GroupReply{}, errTimeout) })
	client := 20 + m.n
	ask := m.w.brokers[m.w.random(forClient+uint64(client)).IntN(len(m.w.brokers))]
	if !ask.up {
		finish(service.GroupReply{}, errNoCoordinator)
		return
	}
	none := func() { finish(service.GroupReply{}, errNoCoordinator) }
	m.w.roundTrip(client, ask, none, func(s *service.Service, back func(func())) {
		s.FindCoordinator(groupName, func(id service.BrokerID, err error) {
			back(func() {
				if err != nil || id == 0 || !m.w.brokers[id-1].up {
					none()
					return
				}
				m.w.roundTrip(client, m.w.brokers[id-1], none, func(s *service.Service, back func(func())) {
					fn(s, func(r service.GroupReply, err error) {
						if m.w.dropsResponse(client) {
							return
						}
						back(func() {
							if err == nil && r.Epoch < m.epoch {
								err = errNoCoordinator
							}
							m.epoch = max(m.epoch, r.Epoch)
							finish(r, err)
						})
					})
				})
			})
		})
	})
}

// request sends a group request, such as a join or a heartbeat, to the coordinator.
func (m *member) request(r group.Request, then func(service.GroupReply, error)) {
	m.call(func(s *service.Service, reply func(service.GroupReply, error)) { s.Group(groupName, r, reply) }, then)
}

func (m *member) tick() {
	if m.silent || m.busy {
		return
	}
	if !m.joined {
		m.join()
		return
	}
	m.read()
	if m.beats++; m.beats%2 == 0 {
		m.commit()
		return
	}
	r := group.Request{Kind: group.Heartbeat, Member: m.id, Generation: m.generation}
	m.request(r, func(_ service.GroupReply, err error) { m.handleError(err) })
}

// handleError makes the member rejoin if the error requires it.
func (m *member) handleError(err error) {
	e, ok := errors.AsType[*service.Error](err)
	if !ok {
		return
	}
	switch e.Code {
	case service.UnknownMember:
		m.id, m.joined = "", false
		m.expirations++
	case service.Rejoin:
		m.joined = false
	}
}

func (m *member) join() {
	first := ""
	// If the simulation drops responses, choose the member ID on the client, so that a retried join does not add a second
	// member.
	if m.id == "" && slices.Contains(m.w.cfg.Faults, LostReply) {
		first = fmt.Sprintf("m%d.%d", m.n, m.expirations)
	}
	r := group.Request{Member: m.id, NewMember: first, Topics: []string{"flights", "routes"}, SessionTimeout: 3 * time.Second, RebalanceTimeout: 2 * time.Second}
	m.call(func(s *service.Service, reply func(service.GroupReply, error)) { s.Join(groupName, r, reply) }, func(reply service.GroupReply, err error) {
		if err != nil {
			if e, ok := errors.AsType[*service.Error](err); ok && e.Code == service.Internal {
				m.w.checks.violation("refused: the join of %s failed with an internal error: %v", first, err)
			}
			m.handleError(err)
			return
		}
		m.id, m.generation = reply.Member, reply.Generation
		m.w.checks.recordGeneration(reply.Generation)
		m.sync()
	})
}

func (m *member) sync() {
	r := group.Request{Kind: group.Sync, Member: m.id, Generation: m.generation}
	m.request(r, func(reply service.GroupReply, err error) {
		if err != nil {
			m.handleError(err)
			return
		}
		m.resume(reply.Partitions)
	})
}

// resume starts consuming partitions at the group's committed offsets.
func (m *member) resume(ps []topic.Partition) {
	var offsets map[topic.Partition]int64
	known := m.epoch
	m.call(func(s *service.Service, reply func(service.GroupReply, error)) {
		s.Committed(groupName, known, func(all map[topic.Partition]int64, err error) {
			offsets = maps.Clone(all)
			reply(service.GroupReply{Epoch: known}, err)
		})
	}, func(_ service.GroupReply, err error) {
		if err != nil {
			return // the member rejoins the group at its next heartbeat interval
		}
		m.positions = map[topic.Partition]int64{}
		for _, p := range ps {
			m.w.checks.checkOwner(m.generation, p, m.id)
			m.positions[p] = offsets[p]
			m.w.checks.checkResume(p, offsets[p])
		}
		m.joined = true
	})
}

// read fetches from the assigned partitions and advances the positions.
func (m *member) read() {
	for _, p := range slices.SortedFunc(maps.Keys(m.positions), topic.Partition.Compare) {
		b := m.w.findLeader(20+m.n, p)
		if b == nil {
			continue
		}
		generation, at := m.generation, m.positions[p]
		m.w.roundTrip(20+m.n, b, func() {}, func(s *service.Service, back func(func())) {
			q := service.Fetch{Partitions: []service.FetchPartition{{Partition: p, Offset: at, MaxBytes: 1 << 16}}}
			s.Fetch(q, func(all []service.Fetched) {
				back(func() {
					if now, mine := m.positions[p]; mine && m.generation == generation && all[0].Err == nil && now == at {
						m.positions[p] = all[0].Next
					}
				})
			})
		})
	}
}

func (m *member) commit() {
	commits := maps.Clone(m.positions)
	if len(commits) == 0 {
		return
	}
	newest := m.w.checks.generation
	generation := m.generation
	r := group.Request{Kind: group.Commit, Member: m.id, Generation: generation, Offsets: commits}
	m.request(r, func(_ service.GroupReply, err error) {
		if err != nil {
			m.handleError(err)
			return
		}
		m.w.checks.checkCommit(generation, newest, commits)
	})
}
