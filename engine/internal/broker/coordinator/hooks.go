package coordinator

import (
	"errors"

	"logbook/engine/replica"
)

// Hooks holds the calls through which a broker drives its coordinator, such as periodic maintenance. They are not
// methods of Coordinator, to keep them from the request handlers.
type Hooks struct{ s *Coordinator }

// Assigned notifies the coordinator of a new leader, epoch or ISR for a partition of GroupsTopic.
func (h Hooks) Assigned(p Partition, a replica.Assignment) { h.s.shards.onAssignment(p, a) }

// TopicsDeleted schedules the removal of the committed offsets of deleted topics.
func (h Hooks) TopicsDeleted() { h.s.schedulePurge() }

// LoadAll is a periodic task that loads the state of all groups and transactions that this broker coordinates.
// Otherwise the state would load only on request, and an abandoned transaction might never time out after a failover.
func (h Hooks) LoadAll() { h.s.shards.loadAll() }

// ExpireOffsets removes committed offsets that are past offsets.retention.minutes. It is called at intervals.
func (h Hooks) ExpireOffsets() { h.s.expireOffsets() }

// SharedState asks a share group's coordinator to read or write the group's delivery state for one partition
// (KIP-932).
func (h Hooks) SharedState(q ShareStateRequest, done func(ShareStateResponse, error)) {
	h.s.requestShareState(q, done)
}

// Close fails all pending requests with err.
func (h Hooks) Close(err error) { h.s.shards.close(err) }

// Deliver handles a request from another broker. It returns false if the request is not for a coordinator.
func (h Hooks) Deliver(m Message, reply func(Message)) bool {
	s := h.s
	switch m := m.(type) {
	case GroupsRequest:
		if m.Rewind != nil {
			s.rewindShard(*m.Rewind, func(ahead bool, err error) {
				r := Rewound{Ahead: ahead}
				r.Code, r.Err = s.encodeError(err)
				reply(GroupsResponse{ID: m.ID, Rewind: &r})
			})
			break
		}
		s.shards.listNames(func(names []string, err error) {
			r := GroupsResponse{ID: m.ID, Names: names}
			r.Code, r.Err = s.encodeError(err)
			reply(r)
		})
	case GroupRequest:
		s.shards.describe(m.Name, func(d GroupDescription, err error) {
			r := GroupResponse{ID: m.ID, Group: d}
			r.Code, r.Err = s.encodeError(err)
			reply(r)
		})
	case ShareStateRequest:
		s.handleShareState(m, func(r ShareStateResponse, err error) {
			r.ID, r.Superseded = m.ID, errors.Is(err, ErrSharedElsewhere)
			r.Code, r.Err = s.encodeError(err)
			reply(r)
		})
	case TransactionCheck:
		if m.Identify {
			s.findProducer(m.Producer.ID, func(r TransactionChecked) {
				r.ID = m.ID
				reply(r)
			})
			break
		}
		s.handleCheck(m, func(number int64, err error) { reply(s.checkResponse(m.ID, number, err)) })
	case TransactionEnd:
		s.writeMarker(m, func(err error) {
			r := TransactionEnded{ID: m.ID}
			r.Code, r.Err = s.encodeError(err)
			reply(r)
		})
	default:
		return false
	}
	return true
}
