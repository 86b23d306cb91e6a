package node

import "logbook/engine/replica"

// EventKind identifies the type of an Event.
type EventKind string

const (
	Up          EventKind = "up"           // the node started
	Down        EventKind = "down"         // the node stopped
	Leads       EventKind = "leads"        // the replica became leader
	Stored      EventKind = "stored"       // records were appended to the local log
	StoreFailed EventKind = "store failed" // a follower's append failed
	Cut         EventKind = "cut"          // the log was truncated or reset to LogEndOffset
	Kept        EventKind = "kept"         // a follower paused instead of truncating committed records
	Sent        EventKind = "sent"
	Received    EventKind = "received"
	Command     EventKind = "command" // a follower was told to catch up with the leader, or to recover and rejoin the ISR
	Outcome     EventKind = "outcome" // the write at Offset was acknowledged or failed
)

// Event is a trace event passed to Options.Observe.
type Event struct {
	Kind         EventKind
	Broker       BrokerID
	Partition    Partition
	LogEndOffset int64 // log end offset after the event
	Offset       int64
	LeaderEpoch  int32
	Message      replica.Message
	Err          error
}
