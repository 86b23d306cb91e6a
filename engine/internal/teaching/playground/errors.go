package playground

import (
	"cmp"
	"errors"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/teaching/simclient"
)

// The names of Kafka's errors, as they appear in a client's log.
const (
	notLeader           = "NOT_LEADER_OR_FOLLOWER"
	leaderNotAvailable  = "LEADER_NOT_AVAILABLE"
	notEnoughReplicas   = "NOT_ENOUGH_REPLICAS"
	notEnoughAfterWrite = "NOT_ENOUGH_REPLICAS_AFTER_APPEND"
	unknownPartition    = "UNKNOWN_TOPIC_OR_PARTITION"
	storageError        = "KAFKA_STORAGE_ERROR"
	requestTimedOut     = "REQUEST_TIMED_OUT"
	networkException    = "NETWORK_EXCEPTION"
	unknownMember       = "UNKNOWN_MEMBER_ID"
	rebalanceInProgress = "REBALANCE_IN_PROGRESS"
	unknownError        = "UNKNOWN_SERVER_ERROR"
)

var errorMeanings = map[string]string{
	notLeader:           "that broker is not the leader, or has just stopped leading",
	leaderNotAvailable:  "that broker cannot act as the leader now",
	notEnoughReplicas:   "too few replicas are in sync, so nothing was stored",
	notEnoughAfterWrite: "the leader stored the record, but too few followers copied it",
	unknownPartition:    "that broker does not know the partition",
	storageError:        "that broker cannot use its copy of the log",
	requestTimedOut:     "no response came in time, so the record may or may not be stored",
	networkException:    "that broker is down, so the record may or may not be stored",
	unknownMember:       "it is no longer a member of the group",
	rebalanceInProgress: "the group has moved on to a new assignment",
	unknownError:        "the broker failed unexpectedly",
}

// These tables repeat the part of package kafka's mapping that a simulated client can meet. Importing that package
// would add the whole Kafka protocol to the web page.
var (
	namesByNumber = map[fault.Number]string{
		fault.NotLeaderForPartition:        notLeader,
		fault.NotEnoughReplicasAfterAppend: notEnoughAfterWrite,
		fault.KafkaStorageError:            storageError,
	}
	namesByCode = map[failure.Code]string{
		failure.NotLeader:        notLeader,
		failure.Unavailable:      leaderNotAvailable,
		failure.NotEnough:        notEnoughReplicas,
		failure.Replication:      notEnoughAfterWrite,
		failure.UnknownTopic:     unknownPartition,
		failure.UnknownPartition: unknownPartition,
		failure.UnknownMember:    unknownMember,
		failure.Rejoin:           rebalanceInProgress,
		failure.Damaged:          storageError,
	}
)

// errorName returns the name of the error that a Kafka client would get for err.
func errorName(err error) string {
	switch {
	case errors.Is(err, simclient.ErrTimeout):
		return requestTimedOut
	case errors.Is(err, simclient.ErrDisconnected):
		return networkException
	}
	code, number := fault.Of(err)
	if e, ok := errors.AsType[*failure.Error](err); ok {
		code = e.Code
	}
	return cmp.Or(namesByNumber[number], namesByCode[code], unknownError)
}

// explainAdminError says why a request to change a setting failed.
func (s *Session) explainAdminError(err error) string {
	if s.controller.State != elected {
		return "there is no active controller"
	}
	return "the controller did not confirm it (" + errorName(err) + ")"
}
