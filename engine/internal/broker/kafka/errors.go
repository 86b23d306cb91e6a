package kafka

import (
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/node"
	"logbook/engine/service"
)

// errorCode returns the Kafka error code for err, or 0 for nil. If err declares no Kafka code, one is derived from its
// Logbook error code.
func errorCode(err error) int16 {
	if err == nil {
		return 0
	}
	code, own := fault.Of(err)
	if own != 0 {
		return int16(own)
	}
	if e, ok := errors.AsType[*failure.Error](err); ok {
		code = e.Code
	}
	if n, ok := defaultErrors[code]; ok {
		return n.Code
	}
	return kerr.UnknownServerError.Code
}

var defaultErrors = map[failure.Code]*kerr.Error{
	failure.NotLeader:        kerr.NotLeaderForPartition,
	failure.NotCoordinator:   kerr.NotCoordinator,
	failure.UnknownTopic:     kerr.UnknownTopicOrPartition,
	failure.UnknownPartition: kerr.UnknownTopicOrPartition,
	failure.TopicExists:      kerr.TopicAlreadyExists,
	failure.BadRequest:       kerr.InvalidRequest,
	failure.TooLarge:         kerr.MessageTooLarge,
	failure.OutOfRange:       kerr.OffsetOutOfRange,
	failure.Replication:      kerr.NotEnoughReplicasAfterAppend,
	failure.NotEnough:        kerr.NotEnoughReplicas,
	failure.Unavailable:      kerr.LeaderNotAvailable,
	failure.Damaged:          kerr.KafkaStorageError,
	failure.Unauthorized:     kerr.TopicAuthorizationFailed,
	failure.Rejoin:           kerr.RebalanceInProgress,
	failure.UnknownMember:    kerr.UnknownMemberID,
	failure.Fenced:           kerr.FencedInstanceID,
	failure.LeaderAvailable:  kerr.ElectionNotNeeded,
	failure.NoEligible:       kerr.EligibleLeadersNotAvailable,
}

// ErrorName returns the name of the Kafka error that a failure code maps to by default, or "" if there is none.
func ErrorName(c failure.Code) string {
	if e := defaultErrors[c]; e != nil {
		return e.Message
	}
	return ""
}

// allowedFetchErrors are the errors that a Fetch response may contain. Java's consumer throws an exception on any other.
var allowedFetchErrors = []*kerr.Error{
	kerr.OffsetOutOfRange, kerr.CorruptMessage, kerr.UnknownTopicOrPartition, kerr.NotLeaderForPartition, kerr.ReplicaNotAvailable,
	kerr.TopicAuthorizationFailed, kerr.KafkaStorageError, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, kerr.OffsetNotAvailable, kerr.UnknownTopicID,
}

// fetchErrorCode returns the Kafka error code for a Fetch response. A retriable error that is not in
// allowedFetchErrors becomes NOT_LEADER_OR_FOLLOWER, which makes the client refresh its metadata and retry.
func fetchErrorCode(err error) int16 {
	n := errorCode(err)
	switch {
	case n == 0 || slices.ContainsFunc(allowedFetchErrors, func(e *kerr.Error) bool { return e.Code == n }):
		return n
	case kerr.IsRetriable(kerr.ErrorForCode(n)):
		return kerr.NotLeaderForPartition.Code
	}
	return kerr.UnknownServerError.Code
}

// coordinatorErrorCode returns the Kafka error code for a failed request to a group or transaction
// coordinator.
func coordinatorErrorCode(err error) int16 {
	e, ok := errors.AsType[*failure.Error](err)
	if ok && e.Code == failure.Unavailable || errors.Is(err, service.ErrClosed) || errors.Is(err, node.ErrClosed) {
		return kerr.CoordinatorNotAvailable.Code
	}
	if ok && e.Code == failure.BadRequest && e.Err == nil {
		return kerr.InvalidGroupID.Code
	}
	if ok && e.Code == failure.TooLarge {
		return kerr.InvalidCommitOffsetSize.Code
	}

	// Clients do not expect a partition's errors from a coordinator. As in Kafka, those of its own
	// log become codes that make them find the coordinator again and retry.
	switch n := errorCode(err); n {
	case kerr.NotLeaderForPartition.Code, kerr.KafkaStorageError.Code:
		return kerr.NotCoordinator.Code
	case kerr.NotEnoughReplicas.Code, kerr.NotEnoughReplicasAfterAppend.Code:
		return kerr.CoordinatorNotAvailable.Code
	default:
		return n
	}
}

// errorMessage returns err's message, or nil if err is nil.
func errorMessage(err error) *string {
	if err == nil {
		return nil
	}
	s := err.Error()
	if len(s) > math.MaxInt16 { // the protocol's limit, which a message that quotes a long name can exceed
		s = strings.ToValidUTF8(s[:math.MaxInt16], "")
	}
	return &s
}
