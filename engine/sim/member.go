package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/teaching/simclient"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// This file simulates the members of a consumer group. They subscribe to the workload's topics and talk to the real
// group coordinator.

const (
	groupName   = "g"
	memberCount = 3
)

// member is a group member that joins, sends heartbeats, fetches and commits.
type member struct {
	simclient.Member
	w         *world
	n         int
	positions map[topic.Partition]int64
	silent    bool // the member is frozen: it sends nothing and keeps its stale assignment
	beats     int
}

func newMember(w *world, n int) *member {
	m := &member{Network: clientNetwork{w, 20 + n}, Group: groupName, w: w, n: n, positions: map[topic.Partition]int64{}}
	w.runEvery(400*time.Millisecond, m.tick)
	return m
}

// clientNetwork implements simclient.Network for one client.
type clientNetwork struct {
	w      *world
	client int
}

func (n clientNetwork) After(d time.Duration, fn func()) { n.w.runAfter(d, fn) }

func (n clientNetwork) Up(id service.BrokerID) bool { return n.w.brokers[id-1].up }

func (n clientNetwork) DropsResponse() bool { return n.w.dropsResponse(n.client) }

func (n clientNetwork) AnyBroker() service.BrokerID {
	if b := n.w.brokers[n.w.random(forClient+uint64(n.client)).IntN(len(n.w.brokers))]; b.up {
		return service.BrokerID(b.id)
	}
	return 0
}

func (n clientNetwork) RoundTrip(to service.BrokerID, onLost func(), serve func(*service.Service, func(func()))) {
	n.w.roundTrip(n.client, n.w.brokers[to-1], onLost, serve)
}

func (m *member) tick() {
	if m.silent || m.Busy() {
		return
	}
	if !m.Joined {
		m.join()
		return
	}
	m.read()
	m.beats++
	if m.beats%2 == 0 {
		m.commit()
		return
	}
	m.Heartbeat()
}

func (m *member) join() {
	first := ""
	// If the simulation drops responses, choose the member ID on the client, so that a retried join does not add a second
	// member.
	if m.ID == "" && slices.Contains(m.w.cfg.Faults, LostReply) {
		first = fmt.Sprintf("m%d.%d", m.n, m.Expirations)
	}
	r := group.Request{NewMember: first, Topics: []string{"flights", "routes"}, SessionTimeout: 3 * time.Second, RebalanceTimeout: 2 * time.Second}
	m.Join(r, func(err error) {
		if err != nil {
			if e, ok := errors.AsType[*failure.Error](err); ok && e.Code == failure.Internal {
				m.w.checks.violation("refused: the join of %s failed with an internal error: %v", first, err)
			}
			return
		}
		m.w.checks.recordGeneration(m.Generation)
		m.Resume(m.resume)
	})
}

// resume starts consuming partitions at the group's committed offsets.
func (m *member) resume(assigned []topic.Partition, offsets map[topic.Partition]int64, err error) {
	if err != nil {
		return // the member rejoins the group at its next heartbeat interval
	}
	m.positions = map[topic.Partition]int64{}
	for _, p := range assigned {
		m.w.checks.checkOwner(m.Generation, p, m.ID)
		m.positions[p] = offsets[p]
		m.w.checks.checkResume(p, offsets[p])
	}
}

// read fetches from the assigned partitions and advances the positions.
func (m *member) read() {
	for _, p := range slices.SortedFunc(maps.Keys(m.positions), topic.Partition.Compare) {
		b := m.w.findLeader(20+m.n, p)
		if b == nil {
			continue
		}
		generation, at := m.Generation, m.positions[p]
		m.w.roundTrip(20+m.n, b, func() {}, func(s *service.Service, back func(func())) {
			q := service.Fetch{Partitions: []service.FetchPartition{{Partition: p, Offset: at, MaxBytes: 1 << 16}}}
			s.Fetch(q, func(all []service.Fetched) {
				back(func() {
					if now, mine := m.positions[p]; mine && m.Generation == generation && all[0].Err == nil && now == at {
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
	newest, generation := m.w.checks.generation, m.Generation
	m.Commit(commits, func(err error) {
		if err == nil {
			m.w.checks.checkCommit(generation, newest, commits)
		}
	})
}
