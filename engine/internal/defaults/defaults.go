// Package defaults defines the default values that several packages share.
package defaults

import "time"

const (
	HealthEvery        = 500 * time.Millisecond // interval of heartbeats between brokers
	LagTimeout         = 10 * time.Second       // a follower that lags this long leaves the ISR
	UnreachableTimeout = 500 * time.Millisecond // a follower that is unreachable this long leaves the ISR
	MaintainEvery      = 30 * time.Second       // interval of retention and compaction
	WriteTimeout       = 10 * time.Second       // maximum wait for followers to replicate a write
	RequestTimeout     = 30 * time.Second       // maximum wait for a response from another broker
	RetryTimeout       = 30 * time.Second       // must equal the Go clients' default Patience
	TransferTimeout    = 30 * time.Second       // time limit for reading a request or writing a response
	IdleTimeout        = 10 * time.Minute       // idle connections are closed after this time
	LeaveGrace         = time.Second            // how long a shutdown waits for leadership to move to other brokers
	ShutdownGrace      = 10 * time.Second       // how long it then waits for accepted requests to finish
	MaxConnections     = 4096
	MaxMemory          = 256 << 20 // bytes of in-flight requests and responses across all connections
	MaxKeyBytes        = 64 << 10  // size of a key, except over the Kafka protocol
)

// PartitionerTag is a tagged field that Logbook adds to Kafka's Metadata. If a request has it, each
// topic of the response has it too, with the name of the topic's partitioner. Other brokers ignore
// it, and other clients never see it. Kafka's own tags count up from 0.
const PartitionerTag = 0x4c42 // "LB"
