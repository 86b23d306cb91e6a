package coordinator

import (
	"time"

	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/metadata"
	"logbook/engine/node"
)

// Host is the interface through which a Coordinator uses its broker.
type Host interface {
	Image() *metadata.Image
	// Members returns the IDs of all brokers in ascending order.
	Members() []BrokerID
	// Alive reports whether the controller considers a broker alive.
	Alive(id BrokerID) bool
	// Leased checks that this broker still holds its lease, the time-limited right to act as the leader of p. An error
	// means that the lease has expired and that another broker may have been elected.
	Leased(p Partition) error
	// CheckCurrent returns an error if the lease has expired, so that Image may be outdated.
	CheckCurrent() error
	// MinISR returns how many of its replicas a partition needs in sync to accept a write.
	MinISR(p Partition, replicas int) int
	// Closed reports whether the broker is closed. The coordinator then stops scheduling timers.
	Closed() bool
	// Run calls f in the background. If the broker is closed, it returns false and does not call f.
	Run(f func()) bool
	// Work calls f in the background, or synchronously if the broker is closed.
	Work(f func())
	// Fail converts err to a *failure.Error, which carries an error code for the client. It returns nil if err is nil.
	Fail(err error) error
	// AsError converts err to a *failure.Error and returns it as that concrete type. It returns nil if err is nil.
	AsError(err error) *failure.Error
	// MakeTopic creates an internal topic.
	MakeTopic(spec controller.TopicSpec, done func(error))
	// Call sends a request to another broker, and passes the response or error to the callback exactly once. A time limit
	// of 0 selects the default timeout.
	Call(limit time.Duration, to BrokerID, request func(id uint64) Message, done func(Message, error))
	// Progress fetches the offsets of partitions from one broker.
	Progress(id BrokerID, ps []Partition, done func([]Progress))
	// LeadersProgress fetches the offsets of each partition from its leader.
	LeadersProgress(ps []Partition, done func([]Progress))
	NewProducerID() (int64, error)
	// EndInPartition writes a transaction marker to a partition that this broker leads.
	EndInPartition(p Partition, end node.End, done func(error))
}

// Progress holds a partition's offsets as reported by one broker.
type Progress struct {
	Leads                                       bool // true if the queried broker responded and is the partition's leader
	LogStartOffset, LogEndOffset, HighWatermark int64
}
