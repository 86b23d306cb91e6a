package service

import (
	"errors"
	"fmt"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/node"
)

func badRequest(format string, args ...any) *failure.Error { return fault.BadRequest(format, args...) }

// unavailable formats a retriable error. As in fmt.Errorf, %w wraps the cause.
func unavailable(format string, args ...any) *failure.Error {
	return fault.Unavailable(format, args...)
}

// wrapError converts err to an *Error with its code and details. It returns nil for nil.
func (s *Service) wrapError(err error) error {
	if err == nil || fault.Is[*failure.Error](err) {
		return err
	}
	code, _ := fault.Of(err)
	if (code == failure.UnknownTopic || code == failure.UnknownPartition) && !s.CaughtUp() {
		return unavailable("broker %d has just started and has not loaded the cluster metadata yet; try again (%w)", s.cfg.ID, err)
	}
	e := &failure.Error{Code: code, Message: err.Error(), Err: err}
	if x, ok := errors.AsType[*node.NotLeaderError](err); ok {
		e.Leader, e.LeaderEpoch = int32(x.Leader), x.LeaderEpoch
		if x.Leader == s.cfg.ID {
			e.Code, e.Message = failure.Unavailable, fmt.Sprintf("broker %d is about to lead %s; try again", x.Leader, x.Partition)
		}
	}
	if x, ok := errors.AsType[*node.StaleLeaderError](err); ok {
		e.LeaderEpoch = x.LeaderEpoch
	}
	if x, ok := errors.AsType[*node.NoReplicaError](err); ok {
		a, _ := s.Image().Assignment(x.Partition)
		e.LeaderEpoch = a.LeaderEpoch
		if a.Leader != s.cfg.ID {
			e.Leader = int32(a.Leader)
		}
	}
	if x, ok := errors.AsType[*controller.NoControllerError](err); ok {
		e.Leader = int32(x.Known)
	}
	if x, ok := errors.AsType[*commitlog.OffsetOutOfRangeError](err); ok {
		e.LogStartOffset, e.LogEndOffset = x.Start, x.End
	}
	if x, ok := errors.AsType[*node.ReplicationError](err); ok {
		e.Offset = x.Offset
	}
	if x, ok := errors.AsType[*controller.DivergenceError](err); ok {
		e.Offset = x.Offset
	}
	if x, ok := errors.AsType[*node.ReplicaDivergenceError](err); ok {
		e.Offset = x.Offset
	}
	return e
}

// AsError converts any engine error to the *Error that clients receive. It returns nil for nil.
func (s *Service) AsError(err error) *failure.Error {
	e, _ := errors.AsType[*failure.Error](s.wrapError(err))
	return e
}

// ErrClosed is returned by operations on a closed Service.
var ErrClosed = fault.New(failure.Unavailable, fault.NotLeaderForPartition, "service: closed; the broker has shut down")
