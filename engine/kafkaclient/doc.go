// Package kafkaclient (public API) implements the API of package stream on a Kafka cluster, using franz-go.
// Group members use the classic rebalance protocol with the assignors of package group, and fetch through franz-go's
// consumer. All reads are read_committed.
//
// Differences from Logbook's embedded engine and its native client:
//
//   - A member's commit can move an offset backward, and an append of several records may be split into several batches.
//   - The partitioner is always murmur2.
//   - The broker assigns member IDs.
//   - There is no coordinator epoch, so members rely on generations alone to detect stale state.
package kafkaclient
