package controller

import (
	"fmt"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// MemberChange adds or removes a broker, or changes whether it is a voter of the controller quorum.
type MemberChange struct {
	Broker  replica.BrokerID
	Kind    MemberChangeKind
	Address string // the new broker's inter-broker host:port; used only with AddBroker
}

// MemberChangeKind is the type of a membership change.
type MemberChangeKind string

// Membership changes.
const (
	AddBroker    MemberChangeKind = "add broker"    // allow a new broker to join
	GiveVote     MemberChangeKind = "give vote"     // promote a learner to voter
	TakeVote     MemberChangeKind = "take vote"     // demote a voter to learner
	RemoveBroker MemberChangeKind = "remove broker" // unregister a broker
)

// MemberError reports an invalid membership change.
type MemberError struct {
	Broker replica.BrokerID
	Reason string
}

func (e *MemberError) Error() string {
	return fmt.Sprintf("controller: broker %d: %s", e.Broker, e.Reason)
}

func (*MemberError) Fault() (failure.Code, fault.Number) {
	return failure.BadRequest, fault.InvalidRequest
}

// ErrNoMembers is returned by controllers that do not support the membership change.
var ErrNoMembers = fault.New(failure.BadRequest, fault.InvalidRequest, "controller: only the quorum controller supports adding brokers and changing voters")

// Add returns the records that allow a new broker to join, and tell the others its address.
//
// Errors: *MemberError.
func Add(image *metadata.Image, id replica.BrokerID, address string) ([]metadata.Record, error) {
	r, known := image.Broker(id)
	if known && (r.BrokerEpoch > 0 || r.Address == "") {
		return nil, &MemberError{id, "already a member of the cluster"}
	}
	if removed, was := image.Removed(id); was {
		r = removed
	}
	if r.Address == address && known {
		return nil, nil
	}
	r.ID, r.Fenced, r.Removed, r.Address = id, true, false, address
	return []metadata.Record{{Broker: &r}}, nil
}

// Remove returns the records that remove a broker from the cluster. It must have no replicas.
//
// Errors: *MemberError.
func Remove(image *metadata.Image, id replica.BrokerID) ([]metadata.Record, error) {
	r, known := image.Broker(id)
	if !known {
		return nil, &MemberError{id, "not a member of the cluster"}
	}
	if on := image.ReplicasOn(id); len(on) > 0 {
		return nil, &MemberError{id, fmt.Sprintf("still has replicas of %d partitions, including %s; move them first (logbook cluster drain %d)", len(on), on[0], id)}
	}
	r.Fenced, r.Removed = true, true
	return []metadata.Record{{Broker: &r}}, nil
}

// ChangeMember removes a registered broker that is not in the configured peer list (LOGBOOK_PEERS). This controller
// rejects all other membership changes.
func (m *Manual) ChangeMember(now time.Time, id uint64, change MemberChange) []Effect {
	m.beginInput(now)
	done := func(err error) { m.emit(Done{ID: id, Err: err}) }
	switch b := change.Broker; {
	case change.Kind != RemoveBroker:
		done(ErrNoMembers)
	case !m.ownsLog():
		done(&NoControllerError{Known: m.cfg.At})
	case len(m.image.ReplicasOn(b)) > 0:
		done(unmovableReplicas(m.image, b))
	case b == m.cfg.ID || m.health.state[b] != nil:
		done(&MemberError{b, "still in the list of peers (LOGBOOK_PEERS); stop it and restart the other brokers without it first"})
	default:
		m.removeBroker(b, done)
	}
	return m.takeEffects()
}

// removeBroker unregisters a broker that has no replicas.
func (m *Manual) removeBroker(b replica.BrokerID, done func(error)) {
	m.enqueueChange(&change{done: done, build: func(image *metadata.Image) ([]metadata.Record, error) {
		if len(image.ReplicasOn(b)) > 0 {
			return nil, unmovableReplicas(image, b)
		}
		return Remove(image, b)
	}})
}

// unmovableReplicas returns the manual controller's refusal to remove a broker that has replicas.
func unmovableReplicas(image *metadata.Image, b replica.BrokerID) error {
	on := image.ReplicasOn(b)
	reason := fmt.Sprintf("still has replicas of %d partitions, including %s, "+
		"and the manual controller cannot move them; keep the broker running, "+
		"and in every broker's list of peers (LOGBOOK_PEERS)", len(on), on[0])
	return &MemberError{b, reason}
}

// ChangeMember rejects every membership change, because this controller has a fixed list of brokers.
func (c *FirstAlive) ChangeMember(now time.Time, id uint64, _ MemberChange) []Effect {
	c.beginInput(now)
	c.emit(Done{ID: id, Err: ErrNoMembers})
	return c.takeEffects()
}
