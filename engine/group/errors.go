package group

import (
	"fmt"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
)

var (
	// ErrUnknownMember means that the member left or its session expired. It must join as a new member.
	ErrUnknownMember = fault.New(failure.UnknownMember, fault.UnknownMemberID,
		"group: unknown member; join again as a new one")
	// ErrRebalanceInProgress tells a member to rejoin.
	ErrRebalanceInProgress = fault.New(failure.Rejoin, fault.RebalanceInProgress,
		"group: a rebalance is in progress; join again")
	// ErrFencedInstance means that a newer member has the same instance id.
	ErrFencedInstance = fault.New(failure.Fenced, fault.FencedInstanceID,
		"group: fenced by another member with the same instance id; stop this consumer")
	// ErrFencedEpoch means that the member epoch is wrong. The member must drop its partitions and rejoin.
	ErrFencedEpoch = fault.New(failure.Rejoin, fault.FencedMemberEpoch,
		"group: the member epoch is stale; release the assigned partitions and join again")
	// ErrStaleEpoch rejects an offset commit or fetch with an outdated member epoch.
	ErrStaleEpoch = fault.New(failure.Rejoin, fault.StaleMemberEpoch,
		"group: stale member epoch; retry with the epoch from the latest heartbeat")
	// ErrUnreleasedInstance means that another member still holds the instance id.
	ErrUnreleasedInstance = fault.New(failure.Fenced, fault.UnreleasedInstanceID,
		"group: another member has this instance id; wait until it leaves or its session expires")
	// ErrInvalidBeat rejects a heartbeat with missing or invalid fields.
	ErrInvalidBeat = fault.New(failure.BadRequest, fault.InvalidRequest,
		"group: invalid heartbeat: it needs a member id, "+
			"and the first also needs a subscription, a rebalance timeout and no owned partitions")
	// ErrFull means that the group has reached MaxMembers.
	ErrFull = fault.New(failure.BadRequest, fault.GroupMaxSizeReached,
		fmt.Sprintf("group: reached the limit of %d members; use several groups", MaxMembers))
	// ErrTooMany means that the coordinator has reached its limit on groups.
	ErrTooMany = fault.New(failure.BadRequest, fault.GroupMaxSizeReached,
		"group: too many groups; delete unused ones, or set offsets.retention.minutes "+
			"on the brokers, which expires all but share groups")
)

// MaxMembers is the maximum size of a group.
const MaxMembers = 10_000

// StaleGenerationError reports a request whose generation is not the current one.
type StaleGenerationError struct {
	Member       string
	Got, Current int32
}

func (e *StaleGenerationError) Error() string {
	return fmt.Sprintf("group: member %s has stale generation %d (current: %d); join again", e.Member, e.Got, e.Current)
}

func (*StaleGenerationError) Fault() (failure.Code, fault.Number) { return failure.Rejoin, 0 }

// NotOwnerError reports a commit for a partition that is not assigned to the member.
type NotOwnerError struct {
	Member    string
	Partition Partition
}

func (e *NotOwnerError) Error() string {
	return fmt.Sprintf("group: %s is not assigned to member %s in this generation", e.Partition, e.Member)
}

func (*NotOwnerError) Fault() (failure.Code, fault.Number) { return failure.BadRequest, 0 }

// AssignorMismatchError reports a join with a different assignor than the group uses.
type AssignorMismatchError struct{ Wanted, Used string }

func (e *AssignorMismatchError) Error() string {
	return fmt.Sprintf("group: the members use assignor %q, not %q; all must use the same one", e.Used, e.Wanted)
}

func (*AssignorMismatchError) Fault() (failure.Code, fault.Number) { return failure.BadRequest, 0 }

// UnknownAssignorError reports an unknown assignor name.
type UnknownAssignorError struct{ Name string }

func (e *UnknownAssignorError) Error() string {
	return fmt.Sprintf("group: unknown assignor %q; use %q, %q or %q",
		e.Name, RoundRobin.Name(), Range.Name(), CooperativeSticky.Name())
}

func (*UnknownAssignorError) Fault() (failure.Code, fault.Number) {
	return failure.BadRequest, fault.UnsupportedAssignor
}

// serverAssignorError wraps an UnknownAssignorError with a message that lists the assignors of the KIP-848 protocol.
type serverAssignorError struct{ UnknownAssignorError }

func (e *serverAssignorError) Error() string {
	return fmt.Sprintf(`group: unknown assignor %q; set group.remote.assignor to "uniform" or "range"`, e.Name)
}

func (e *serverAssignorError) Unwrap() error { return &e.UnknownAssignorError }

// PatternError reports an invalid regular expression in a subscription.
type PatternError struct {
	Pattern string
	Err     error
}

func (e *PatternError) Error() string {
	return fmt.Sprintf("group: invalid regular expression %q: %v", e.Pattern, e.Err)
}

func (*PatternError) Fault() (failure.Code, fault.Number) {
	return failure.BadRequest, fault.InvalidRegularExpression
}

// TimeoutError reports a session or rebalance timeout that is out of bounds.
type TimeoutError struct {
	What     string // "session" or "rebalance"
	Wanted   time.Duration
	Min, Max time.Duration
}

func (e *TimeoutError) Error() string {
	return fmt.Sprintf("group: %s timeout %s is not between %s and %s", e.What, e.Wanted, e.Min, e.Max)
}

func (*TimeoutError) Fault() (failure.Code, fault.Number) { return failure.BadRequest, 0 }

// Errors specific to the classic protocol.
var (
	ErrIllegalGeneration    = fault.New(failure.Rejoin, fault.IllegalGeneration, "group: stale generation; join again")
	ErrInconsistentProtocol = fault.New(failure.BadRequest, fault.InconsistentGroupProtocol,
		"group: the new member supports none of the group's assignment protocols")
	ErrMemberIDRequired = fault.New(failure.Rejoin, fault.MemberIDRequired,
		"group: member id required; join again with the assigned id")
	ErrInvalidSession = fault.New(failure.BadRequest, fault.InvalidSessionTimeout,
		"group: a session timeout must be from 6 seconds to 30 minutes")
)
