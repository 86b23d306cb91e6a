package wire

import (
	"fmt"

	"logbook/engine/failure"
)

// Code is a machine-readable error code.
type Code = failure.Code

// Aliases of the error codes that package failure defines and documents.
const (
	NotLeader        = failure.NotLeader
	NotCoordinator   = failure.NotCoordinator
	UnknownTopic     = failure.UnknownTopic
	UnknownPartition = failure.UnknownPartition
	TopicExists      = failure.TopicExists
	BadRequest       = failure.BadRequest
	TooLarge         = failure.TooLarge
	OutOfRange       = failure.OutOfRange
	Replication      = failure.Replication
	NotEnough        = failure.NotEnough
	Unavailable      = failure.Unavailable
	Damaged          = failure.Damaged
	Unauthorized     = failure.Unauthorized
	Rejoin           = failure.Rejoin
	UnknownMember    = failure.UnknownMember
	Fenced           = failure.Fenced
	Regression       = failure.Regression
	Undecided        = failure.Undecided
	LeaderAvailable  = failure.LeaderAvailable
	NoEligible       = failure.NoEligible
	Diverged         = failure.Diverged
	Internal         = failure.Internal
)

// Error is the payload of an error response.
type Error struct {
	Code           Code     `json:"code" doc:"machine-readable error code"`
	Message        string   `json:"message" doc:"human-readable description"`
	Leader         BrokerID `json:"leader,omitempty" doc:"not_leader, not_coordinator: the broker to retry on; 0 if unknown"`
	Address        string   `json:"address,omitempty" doc:"host:port of that broker"`
	LeaderEpoch    int32    `json:"epoch,omitempty" doc:"not_leader: the leader's epoch"`
	Offset         int64    `json:"offset,omitempty" doc:"replication: base offset of the batch, which stays on the leader; diverged: first divergent offset"`
	LogStartOffset int64    `json:"log_start,omitempty" doc:"offset_out_of_range: log start offset"`
	LogEndOffset   int64    `json:"log_end,omitempty" doc:"offset_out_of_range: log end offset"`
}

func (e *Error) Error() string { return fmt.Sprintf("%s (%s)", e.Message, e.Code) }

// Is reports whether target is e's Code.
func (e *Error) Is(target error) bool { return target == e.Code }

// Temporary reports whether a retry, possibly on another broker, may succeed.
func (e *Error) Temporary() bool { return e.Code.Retriable() }
