package simclient

import "logbook/engine/service"

// Event reports what a Producer or a consumer of a Group has done.
type Event struct {
	Kind       EventKind
	Consumer   int // the consumer's number, or 0 for the producer
	Broker     service.BrokerID
	Records    []Record
	Partitions []service.Partition
	Offsets    map[service.Partition]int64
	Err        error
}

// EventKind says what an Event reports, and so which of its fields are set.
type EventKind int

// The kinds of events.
const (
	Sent         EventKind = iota // the producer sends Records to Broker
	Acknowledged                  // the producer receives Broker's acknowledgment of Records
	AckDropped                    // Broker's acknowledgment of Records is lost
	SendFailed                    // sending Records to Broker fails with Err, and will be retried
	JoinSent                      // the consumer asks Broker to let it join the group
	Assigned                      // the consumer gets Partitions, and starts at their committed Offsets
	Fetched                       // the consumer receives Records from Broker
	Processed                     // the consumer has processed Records
	CommitSent                    // the consumer asks Broker to commit Offsets
	Committed                     // Broker has committed Offsets
	CommitFailed                  // the commit fails with Err, and will not be retried
	Overran                       // the consumer has not finished its batch, Records, within the poll interval
	LeaveSent                     // the consumer tells Broker that it leaves the group
)

// Record is a record's value and position. A producer knows the offset only from an acknowledgment.
type Record struct {
	Partition service.Partition
	Offset    int64
	Value     string
}
