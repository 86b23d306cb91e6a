package kafka

import (
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"logbook/engine/topic"
)

// A share session (KIP-932) holds the partitions that a share group member reads from this broker. Every ShareFetch
// and ShareAcknowledge request increments the session's epoch. These requests may arrive on any connection. When the
// connection that opened the session closes, the member's acquired records are released.

// Limits on the number of sessions and on the partitions per session.
const (
	maxShareSessions   = 10_000
	maxSharePartitions = 10_000
)

// shareSessionLimit is SHARE_SESSION_LIMIT_REACHED, which package kerr lacks.
const shareSessionLimit = 133

type shareSessions struct {
	mu  sync.Mutex
	all map[shareMember]*shareSession
}

type shareMember struct{ group, member string }

type shareSession struct {
	shareMember
	owner     *conn
	nextEpoch int32
	order     []sharePartition
}

// shareDelivery remembers the records in a connection's last ShareFetch response, so that they can be released if the
// response may have been lost.
type shareDelivery struct {
	shareMember
	releases []shareAcks
}

// sharePartition identifies a partition by topic ID.
type sharePartition struct {
	topic     topic.ID
	partition int32
}

// open starts a session, replacing any earlier one. The member keeps its acquired records, since it may still acknowledge them.
func (s *shareSessions) open(c *conn, who shareMember) (*shareSession, int16) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = map[shareMember]*shareSession{}
	}
	if s.all[who] == nil && len(s.all) >= maxShareSessions {
		return nil, shareSessionLimit
	}
	x := &shareSession{shareMember: who, owner: c, nextEpoch: 1}
	s.all[who] = x
	return x, 0
}

// advanceEpoch validates the request's epoch, increments the session's epoch and returns the session. Epoch -1 removes
// the session.
func (s *shareSessions) advanceEpoch(who shareMember, epoch int32) (*shareSession, int16) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.all[who]
	switch {
	case x == nil:
		return nil, kerr.ShareSessionNotFound.Code
	case epoch == -1:
		delete(s.all, who)
	case epoch != x.nextEpoch:
		return nil, kerr.InvalidShareSessionEpoch.Code
	default:
		x.nextEpoch++
		if x.nextEpoch <= 0 {
			x.nextEpoch = 1
		}
	}
	return x, 0
}

// updatePartitions adds and removes partitions, and returns the session's new partition list.
//
// A partition in both lists is removed, as in Apache Kafka: a client that has lost a partition
// names it only to acknowledge its records, and would discard any more.
func (s *shareSessions) updatePartitions(x *shareSession, add, remove []sharePartition) ([]sharePartition, int16) {
	s.mu.Lock()
	defer s.mu.Unlock()
	gone := map[sharePartition]bool{}
	for _, p := range remove {
		gone[p] = true
	}
	x.order = slices.DeleteFunc(x.order, func(p sharePartition) bool { return gone[p] })
	known := map[sharePartition]bool{}
	for _, p := range x.order {
		known[p] = true
	}
	for _, p := range add {
		if !known[p] && !gone[p] {
			known[p] = true
			x.order = append(x.order, p)
		}
	}
	if len(x.order) > maxSharePartitions {
		delete(s.all, x.shareMember)
		return nil, kerr.InvalidRequest.Code
	}
	return slices.Clone(x.order), 0
}

// moveToBack moves the partitions that returned records to the end of the fetch order, for fairness.
func (s *shareSessions) moveToBack(x *shareSession, served map[sharePartition]bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	slices.SortStableFunc(x.order, func(a, b sharePartition) int {
		switch {
		case served[a] == served[b]:
			return 0
		case served[a]:
			return 1
		}
		return -1
	})
}

// closeShareSessions closes the share sessions that this connection opened, and releases their acquired records.
//
// If the consumer has already reconnected, its new session stays open. Only the records in this connection's last
// ShareFetch response are then released, because that response may have been lost.
func (c *conn) closeShareSessions() {
	s := &c.f.shares
	s.mu.Lock()
	x := s.all[c.lastShare.shareMember]
	moved := x != nil && x.owner != c
	var over []*shareSession
	for who, x := range s.all {
		if x.owner == c {
			over = append(over, x)
			delete(s.all, who)
		}
	}
	s.mu.Unlock()
	for _, x := range over {
		c.releaseShares(x)
	}
	if moved {
		c.acknowledge(c.lastShare.shareMember, c.lastShare.releases, false)
	}
}
