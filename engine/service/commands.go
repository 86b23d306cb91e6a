package service

import (
	"time"

	"logbook/engine/controller"
	"logbook/engine/replica"
)

// An operator's command loses no record that would have survived without it, unless it explicitly
// accepts a loss. So while a partition has no healthy leader:
//
//   - Recovery of a missing log is refused, unless every replica is running, none has records, and
//     the partition's groups have no members. It then rewinds them to offset 0.
//   - A preferred election is refused.
//   - A move or drain starts, but deletes nothing until its target replicas are in sync and healthy.
//     It is refused if the leader was repaired and another replica is down.
//   - Canceling or redirecting a move is refused if that would delete a replica that is down, could
//     be elected or has records.
//   - Lowering min.insync.replicas leaves the eligible replicas eligible.

// Command is a request to the active controller. Any broker accepts a command and forwards it to the controller.
// Exactly one field is set.
type Command struct {
	CreateTopic  *controller.TopicSpec            `json:"create_topic,omitempty"`
	ChangeTopic  *controller.TopicChange          `json:"change_topic,omitempty"`
	Failover     *Partition                       `json:"failover,omitempty"`
	Reassign     *moveTo                          `json:"reassign,omitempty"`
	ChangeUser   *controller.UserChange           `json:"change_user,omitempty"`
	ChangeAccess *controller.AccessChange         `json:"change_access,omitempty"`
	ChangeQuota  *controller.QuotaChange          `json:"change_quota,omitempty"`
	ChangeBroker *controller.BrokerSettingsChange `json:"change_broker,omitempty"`
	ChangeGroup  *controller.GroupSettingsChange  `json:"change_group,omitempty"`
	ChangeMember *controller.MemberChange         `json:"change_member,omitempty"`
	Elect        *controller.Election             `json:"elect,omitempty"`
	AdoptTopic   *topicAdoption                   `json:"adopt_topic,omitempty"`
}

// moveTo is the target of a partition reassignment.
type moveTo struct {
	Partition Partition  `json:"of"`
	Brokers   []BrokerID `json:"brokers"`
}

// elector is a controller that examines the replicas' logs in an administrator's election.
type elector interface {
	Elect(now time.Time, id uint64, e controller.Election) []controller.Effect
}

// applyTo passes the command to the controller's state machine.
func (c Command) applyTo(m controller.Machine, now time.Time, id uint64) []controller.Effect {
	switch {
	case c.CreateTopic != nil:
		return m.CreateTopic(now, id, *c.CreateTopic)
	case c.ChangeTopic != nil:
		return m.ChangeTopic(now, id, *c.ChangeTopic)
	case c.Failover != nil:
		return m.Failover(now, id, *c.Failover)
	case c.Reassign != nil:
		return m.Reassign(now, id, c.Reassign.Partition, c.Reassign.Brokers)
	case c.ChangeUser != nil:
		return m.Change(now, id, c.ChangeUser.Records)
	case c.ChangeAccess != nil:
		return m.Change(now, id, c.ChangeAccess.Records)
	case c.ChangeQuota != nil:
		return m.Change(now, id, c.ChangeQuota.Records)
	case c.ChangeBroker != nil:
		return m.Change(now, id, c.ChangeBroker.Records)
	case c.ChangeGroup != nil:
		return m.Change(now, id, c.ChangeGroup.Records)
	case c.ChangeMember != nil:
		return m.ChangeMember(now, id, *c.ChangeMember)
	case c.Elect != nil:
		if e, ok := m.(elector); ok {
			return e.Elect(now, id, *c.Elect)
		}
		return m.Change(now, id, c.Elect.Records)
	case c.AdoptTopic != nil:
		return m.Change(now, id, c.AdoptTopic.Records)
	}
	return []controller.Effect{controller.Done{ID: id, Err: badRequest("controller command is empty")}}
}

// submitCommand runs a command on the active controller. It calls done when the change is committed and this broker has applied it.
//
// Errors: any error from the command itself, NotCoordinator (the active controller has changed), Unavailable.
func (s *Service) submitCommand(c Command, done func(controller.FailoverResult, error)) {
	s.submitCommandTo(s.ControllerID(), c, done)
}

// submitCommandTo runs a command on the controller of the given broker, or of this one if at is None.
func (s *Service) submitCommandTo(at BrokerID, c Command, done func(controller.FailoverResult, error)) {
	if at == replica.None || at == s.cfg.ID {
		s.executeCommand(c, done)
		return
	}
	s.calls.call(2*s.cfg.RequestTimeout, at, func(id uint64) PeerMessage { return CommandRequest{ID: id, Command: c} }, func(m PeerMessage, err error) {
		r, _ := m.(CommandResponse)
		if err == nil && r.Code != "" {
			err = r.toError()
		}
		if err != nil {
			done(r.Failover, err)
			return
		}
		s.whenApplied(r.Applied, s.now().Add(s.cfg.RequestTimeout), func() { done(r.Failover, nil) })
	})
}

// executeCommand runs a command on this broker's controller.
func (s *Service) executeCommand(c Command, done func(controller.FailoverResult, error)) {
	if c.Elect != nil && c.Elect.Unclean {
		s.runUncleanElection(*c.Elect, done)
		return
	}
	s.control.applyCommand(c, done)
}

// whenApplied calls fn once this broker has applied the metadata log up to the given index, or at the deadline. It
// gives callers read-your-writes consistency for commands forwarded to the controller.
func (s *Service) whenApplied(index uint64, deadline time.Time, fn func()) {
	if s.view.Load().applied >= index || !s.now().Before(deadline) || s.isClosed() {
		fn()
		return
	}
	s.after(applyPoll, func() { s.whenApplied(index, deadline, fn) })
}

// applyPoll is how often a broker checks whether it has applied a metadata change that it is waiting for.
const applyPoll = 2 * time.Millisecond

// handleCommandRequest runs a command that another broker forwarded.
func (s *Service) handleCommandRequest(from BrokerID, q CommandRequest) {
	s.executeCommand(q.Command, func(f controller.FailoverResult, err error) {
		r := CommandResponse{ID: q.ID, Failover: f, Applied: s.view.Load().applied}
		if err != nil {
			e := s.AsError(err)
			r.Code, r.Err, r.Leader, r.Offset = e.Code, e.Message, e.Leader, e.Offset
			for _, k := range commandErrors {
				if k.is(e.Err) {
					r.Kind = k.name
				}
			}
		}
		s.reply(from, r)
	})
}
