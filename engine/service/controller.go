package service

import (
	"errors"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/internal/fault"
	"logbook/engine/node"
	"logbook/engine/replica"
)

// Controller returns the name of the controller implementation in use, such as "quorum" for the Raft-based one.
func (s *Service) Controller() string { return s.cfg.Controller }

// stepController queues an input for the controller and applies the resulting effects.
func (s *Service) stepController(input func(now time.Time) []controller.Effect) {
	s.control.Do(func() { s.applyEffects(input(s.livenessNow())) })
}

// propose forwards a leader's proposed ISR change to the controller.
func (s *Service) propose(p Partition, a replica.Assignment) {
	s.stepController(func(now time.Time) []controller.Effect { return s.controller.Propose(now, p, a) })
}

// logPosition returns the last leader epoch and the log end offset of the local replica. The boolean is false if the
// replica cannot be used, for example after a disk error.
func (s *Service) logPosition(p Partition) (controller.LogPosition, bool) {
	r := s.node.Report(p)
	transient := fault.Is[*commitlog.PoisonedError](r.Err) || fault.Is[*node.OpenReplicaError](r.Err) || errors.Is(r.Err, node.ErrClosed)
	return controller.LogPosition{Partition: p, LastEpoch: r.LastEpoch, LogEndOffset: r.LogEndOffset, Transient: transient}, r.Err == nil
}

// sendController sends a controller message, possibly to this broker. It runs on the controller's event loop.
func (s *Service) sendController(e controller.Send) {
	if e.To == s.cfg.ID {
		s.receiveController(s.cfg.ID, e.Message)
		return
	}
	err := s.cfg.Send(e.To, ControllerMessage{e.Message})
	switch e.Message.(type) {
	case controller.Heartbeat, controller.HeartbeatAck:
		return // ignore a failure to send a heartbeat; the failure detector notices missing ones
	}
	if err != nil {
		s.stepController(func(now time.Time) []controller.Effect { return s.controller.Unreachable(now, e.To, err.Error()) })
	}
}

// receiveController answers queries about local replicas, and passes all other messages to the controller.
func (s *Service) receiveController(from BrokerID, m controller.Message) {
	answer := func(m controller.Message) {
		if from == s.cfg.ID {
			s.receiveController(from, m)
		} else {
			s.reply(from, ControllerMessage{m})
		}
	}
	switch q := m.(type) {
	case controller.AskReport:
		answer(s.reportLog(q))
	case controller.AskDigests:
		s.runAlways(func() {
			digests, err := s.node.FrameDigests(q.Partition, q.From, min(max(q.Max, 1), maxDigests))
			reply := controller.DigestsReply{ID: q.ID, Digests: digests}
			if err != nil {
				reply.Err = err.Error()
			}
			answer(reply)
		})
	default:
		s.stepController(func(now time.Time) []controller.Effect { return s.controller.Step(now, from, m) })
	}
}

// reportLog describes the local replica for an election, or for a follower that has lost records.
func (s *Service) reportLog(q controller.AskReport) controller.ReportReply {
	p := q.Partition
	if s.cfg.kind.ReplacesReplicas && s.replicas.Pending(p) {
		return controller.ReportReply{ID: q.ID, Err: "the replica is about to be replaced"}
	}

	r := s.node.Report(p)
	if r.Err != nil {
		status, _ := s.node.Status(p) // zero unless the log is open
		return controller.ReportReply{
			ID: q.ID, LogEndOffset: status.LogEndOffset, LastEpoch: r.LastEpoch, Err: r.Err.Error(),
		}
	}

	return controller.ReportReply{
		ID:             q.ID,
		LogStartOffset: r.LogStartOffset,
		LogEndOffset:   r.LogEndOffset,
		LastEpoch:      r.LastEpoch,
		Repaired:       !s.node.Usable(p),
	}
}

// maxDigests limits the number of record batch hashes in one response. The controller uses the hashes to compare
// replicas' logs.
const maxDigests = 4096
