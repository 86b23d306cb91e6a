// Package failure (public API) defines the error codes and fields shared by the broker, its protocols and its
// clients.
package failure

// Code is a machine-readable error category. The Kafka protocol and Logbook's native protocol each map it to their own
// error codes. Test for one with errors.Is:
//
//	if errors.Is(err, failure.UnknownTopic) { … }
type Code string

// Error returns the code's name. It makes a Code a valid target for errors.Is.
func (c Code) Error() string { return string(c) }

// Error codes. The table in docs/errors.md is generated from these comments. See also Code.Retriable.
const (
	NotLeader        Code = "not_leader"          // Another broker leads the partition. Retry on the named broker or refresh metadata; clients do this for you.
	NotCoordinator   Code = "not_coordinator"     // Another broker coordinates the group. Retry on the named broker; clients do this for you.
	UnknownTopic     Code = "unknown_topic"       // The topic does not exist. Create it: logbook topic create NAME.
	UnknownPartition Code = "unknown_partition"   // The topic has no partition with this number.
	TopicExists      Code = "topic_exists"        // A topic with this name already exists.
	BadRequest       Code = "bad_request"         // The request is invalid; the message says why. Do not retry.
	TooLarge         Code = "too_large"           // A size limit is exceeded. Send less or, except for a key, raise the topic's max.message.bytes.
	OutOfRange       Code = "offset_out_of_range" // Deleted, or beyond the end. To read all that remains: logbook group reset GROUP TOPIC:PARTITION --to earliest
	Replication      Code = "replication"         // The record is on the leader but not on the whole ISR. It may be lost, and a retry may duplicate it.
	NotEnough        Code = "not_enough_replicas" // The ISR is below min.insync.replicas; an earlier attempt may be stored. Start the brokers that are down.
	Unavailable      Code = "unavailable"         // An outage, an election or a limit. Try again; a failed append may still be stored.
	Damaged          Code = "damaged"             // The log is corrupt on this broker. Follow "Corrupt log" in docs/runbooks.md.
	Unauthorized     Code = "unauthorized"        // The client is not authenticated, or lacks permission. See logbook access list.
	Rejoin           Code = "rejoin"              // Group: a rebalance is in progress, or the generation is stale. Rejoin; clients do this for you.
	UnknownMember    Code = "unknown_member"      // Group: the member is unknown or its session expired. Join as a new member; clients do this for you.
	Fenced           Code = "fenced"              // A transaction timed out: repeat it. Or two processes share an instance or transactional ID: stop one.
	Regression       Code = "offset_regression"   // Group: the offset is below the committed offset.
	Undecided        Code = "undecided"           // Group: an open transaction has pending offsets. Fetch the offsets after it commits or aborts.
	LeaderAvailable  Code = "leader_available"    // Failover: the leader is healthy, so no election is needed.
	NoEligible       Code = "no_eligible_replica" // Failover: no replica can lead without losing records. Follow "Lost ISR" in docs/runbooks.md.
	Diverged         Code = "diverged"            // Two replicas have different records at the same offset. See logbook recover.
	Internal         Code = "internal"            // An unexpected error in the broker. See the broker's log.
)

// Error describes a failed request.
type Error struct {
	Code    Code
	Message string // human-readable cause and remedy

	Leader         int32 // the broker to retry on after a NotLeader or NotCoordinator error; 0 if unknown
	LeaderEpoch    int32 // the current leader epoch; set for NotLeader errors
	Offset         int64 // for Replication errors, the write's base offset on the leader; for Diverged errors, the first offset that differs
	LogStartOffset int64 // the first available offset; set for OutOfRange errors
	LogEndOffset   int64 // the offset after the last record; set for OutOfRange errors

	Err error // the cause, or nil
}

func (e *Error) Error() string { return e.Message }

func (e *Error) Unwrap() error { return e.Err }

// Is reports whether target is e's Code.
func (e *Error) Is(target error) bool { return target == e.Code }

// Retriable reports whether the request may succeed later or on another broker.
func (e *Error) Retriable() bool { return e.Code.Retriable() }

// Retriable reports whether a request that failed with c may succeed later or on another broker.
func (c Code) Retriable() bool {
	switch c {
	case NotLeader, NotCoordinator, Unavailable, NotEnough:
		return true
	}
	return false
}
