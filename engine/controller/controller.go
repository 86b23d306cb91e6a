// Package controller (teaching API) elects partition leaders and manages cluster metadata.
//
// Each broker runs a controller, which is a state machine without I/O, clocks or goroutines. The broker passes it
// messages, timer ticks, ISR proposals, admin commands and the results of disk writes. The controller returns effects,
// such as sending a message, that the broker must perform in order.
//
// The controller decides each partition's leader, leader epoch, replicas and ISR (a replica.Assignment). Every change
// increases the assignment's version, and every election increases the leader epoch. A leader may propose an ISR
// change, which takes effect only when the controller commits it.
//
// There are three implementations:
//
//   - Package quorum replicates the metadata log with Raft, like Kafka's KRaft.
//   - Manual keeps the metadata log on one broker, and an administrator triggers each failover.
//   - FirstAlive lets each broker elect leaders on its own, without consensus.
package controller

import (
	"context"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// Partition names a partition of a topic.
type Partition = topic.Partition

// Machine is the controller state machine that a broker runs. Its methods do no I/O; they return the effects that the
// broker must perform. Call one method at a time, and never pass a time earlier than the previous one.
type Machine interface {
	// Name returns the value of LOGBOOK_CONTROLLER that selects this implementation.
	Name() string

	// Start starts the controller. The broker calls it as soon as it can exchange messages with other brokers.
	Start(now time.Time) []Effect
	// Step handles a request or response from a broker.
	Step(now time.Time, from replica.BrokerID, m Message) []Effect
	// Unreachable reports a lost connection to peer.
	Unreachable(now time.Time, peer replica.BrokerID, why string) []Effect
	// Tick fires the timers that are due. Next returns the earliest deadline, or the zero time if there is none.
	Tick(now time.Time) []Effect
	Next() time.Time

	// Propose requests an ISR change for a partition that this broker leads. The answer comes later, as a Decide effect
	// (accepted) or a Reject effect (refused).
	Propose(now time.Time, p Partition, a replica.Assignment) []Effect
	// CreateTopic, ChangeTopic and Failover are asynchronous admin commands. Each reports its result in a Done effect
	// with the same id.
	CreateTopic(now time.Time, id uint64, spec TopicSpec) []Effect
	ChangeTopic(now time.Time, id uint64, change TopicChange) []Effect
	Failover(now time.Time, id uint64, p Partition) []Effect
	// Change makes a generic metadata change. It calls make with the latest metadata image and commits the returned
	// records. Use it when brokers need not create anything first, for example to set a password.
	Change(now time.Time, id uint64, make func(*metadata.Image) ([]metadata.Record, error)) []Effect
	// Reassign starts a partition reassignment, or cancels the current one if the replica list is empty. The command
	// completes (with a Done effect) as soon as the reassignment has started.
	Reassign(now time.Time, id uint64, p Partition, replicas []replica.BrokerID) []Effect
	// ChangeMember adds or removes a broker, or changes whether it is a voter of the controller quorum. A Done effect
	// follows when the change is applied.
	ChangeMember(now time.Time, id uint64, change MemberChange) []Effect

	// Leave starts a controlled shutdown of this broker. A controller that elects leaders automatically moves the
	// broker's leaderships elsewhere.
	Leave(now time.Time) []Effect
	// Left reports whether this broker's controlled shutdown is complete.
	Left() bool

	// Persisted tells the controller that the metadata write it requested has finished.
	Persisted(now time.Time, err error) []Effect
	// ReplicasMade tells the controller that the broker has finished creating the requested partition logs.
	ReplicasMade(now time.Time, id uint64, err error) []Effect

	// Image returns this broker's view of the cluster metadata.
	Image() *metadata.Image
	// ControllerID returns the broker that accepts admin commands. It returns None if that broker is unknown, or if every
	// broker accepts them.
	ControllerID() replica.BrokerID
	// Applied returns how far this broker has applied the metadata log, as an offset that is comparable across brokers.
	// Controllers without a shared metadata log return 0.
	Applied() uint64
	// Alive reports whether a broker is considered alive.
	Alive(id replica.BrokerID) bool
}

// TopicSpec describes a topic to create.
type TopicSpec struct {
	Name        string
	ID          topic.ID
	Partitions  int
	Replication int
	Partitioner string
	Settings    topic.Settings
	Replicas    Replicas // explicit replica assignment; overrides the replication factor
	// Copied is true if the topic's settings were copied from another cluster. In that case flush.messages and flush.ms
	// are stored but not applied. Logbook fsyncs every write by default, so applying them could weaken durability.
	Copied bool
}

// Effect is what the controller asks its broker to do, such as sending a message or writing to disk.
type Effect interface{ effect() }

type (
	// Send asks the broker to send a message. The recipient may be the broker itself.
	Send struct {
		To      replica.BrokerID
		Message Message
	}
	// Persist asks the broker to write metadata records to disk atomically, and to call the controller's Persisted method
	// when done. At most one write is in flight.
	Persist struct {
		Records []metadata.Record
		// RaftLog holds records that the controller has already encoded, such as Raft state. It is an alternative to the
		// Records field.
		RaftLog []record.Record
		// Whole is true if the encoded records (RaftLog) replace the whole metadata log instead of being appended to it.
		Whole bool
	}
	// Decide tells the local replica of a partition which leader and ISR the controller has decided on, like Kafka's
	// LeaderAndIsr request. The broker opens the replica first if necessary.
	Decide struct {
		Partition  Partition
		Assignment replica.Assignment
	}
	// Reject tells a partition's leader that its ISR proposal failed. Unsure means that the outcome is unknown.
	Reject struct {
		Partition Partition
		Version   int64
		Why       string
		Unsure    bool
	}
	// MakeReplicas asks the broker to create the local logs of new partitions, before the partitions are committed to the
	// metadata log. The broker reports the result by calling the controller's ReplicasMade method.
	MakeReplicas struct {
		ID         uint64
		Topic      string
		Partitions []int
		// Version is the topic's metadata version once these partitions are added, or 0 if unknown. The broker waits until
		// it has applied the version before this one. If its metadata then lists one of the partitions, a concurrent
		// request has created it, and the broker reports a BusyError.
		Version int64
	}
	// RemoveReplicas asks the broker to delete local replicas. The deletion must finish before the broker carries out any
	// later request to create replicas.
	RemoveReplicas struct {
		Topic      string
		Partitions []int
		Moved      bool // true if the partitions were reassigned to other brokers, false if the topic was deleted
	}
	// ReplaceReplica asks the broker to give a replica an empty log, which then replicates from the leader. Any old files are
	// moved aside. The controller requests this for a replica that is corrupt, missing or newly added by a reassignment,
	// and only if the leader has all committed records. The broker keeps its files unless that leader answers.
	ReplaceReplica struct {
		Partition  Partition
		Assignment replica.Assignment
	}
	// Lease lets the broker act as a partition leader until the given time. After that, the controller may elect other
	// leaders. A broker that has never received a Lease may lead indefinitely.
	Lease struct{ Until time.Time }
	// PeerUnreachable tells the local broker that a peer has stopped responding. The broker can then fail its requests to that
	// peer without waiting for a timeout.
	PeerUnreachable struct {
		Peer replica.BrokerID
		Why  string
	}
	// Done reports the result of a command.
	Done struct {
		ID       uint64
		Failover FailoverResult
		Err      error
	}
	// Warn logs a warning for the operator.
	Warn struct{ Text string }
)

func (Send) effect()            {}
func (Persist) effect()         {}
func (Decide) effect()          {}
func (Reject) effect()          {}
func (MakeReplicas) effect()    {}
func (RemoveReplicas) effect()  {}
func (ReplaceReplica) effect()  {}
func (Lease) effect()           {}
func (PeerUnreachable) effect() {}
func (Done) effect()            {}
func (Warn) effect()            {}

// FailoverResult is the outcome of a failover.
type FailoverResult struct {
	Partition    Partition
	Old, New     replica.BrokerID
	LeaderEpoch  int32
	LogEndOffset int64 // log end offset of the new leader
	ISR          []replica.BrokerID
}

// Report describes a replica's log for a leader election.
type Report struct {
	Broker                       replica.BrokerID
	LogStartOffset, LogEndOffset int64
	LastEpoch                    int32 // leader epoch of the last record, or -1 if the log is empty
	Err                          error // why the replica cannot lead: it is unreachable or corrupt
}

// Prober gives the in-process controller (Ledger) blocking access to the replicas' logs during a failover.
type Prober interface {
	Report(ctx context.Context, p Partition, id replica.BrokerID) Report
	// FrameDigests returns the hashes of up to n record batches in a replica's log, starting at the given offset.
	FrameDigests(ctx context.Context, p Partition, id replica.BrokerID, from int64, n int) ([]commitlog.FrameDigest, error)
}

// QuorumReporter is implemented by controllers that use a Raft quorum.
type QuorumReporter interface {
	Quorum() QuorumStatus
	// Problem returns why this broker has stopped voting and leading, or "" if it is healthy.
	Problem() string
}

// QuorumStatus is one broker's view of the metadata quorum.
type QuorumStatus struct {
	Cluster   topic.ID
	Formed    bool // this broker has joined the cluster
	Term      uint64
	Active    replica.BrokerID // the active controller, or None if unknown
	Voters    []replica.BrokerID
	Learners  []replica.BrokerID // non-voting members (observers in KRaft)
	Committed uint64             // commit index of the metadata log
	Applied   uint64             // index of the last entry applied on this broker
	// UncleanElections counts unclean leader elections since this broker started.
	UncleanElections int
	Lag              map[replica.BrokerID]uint64 // entries that each member is behind; set only on the active controller
}
