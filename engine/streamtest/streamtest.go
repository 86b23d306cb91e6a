// Package streamtest (public API) is a conformance test suite for implementations of stream.Transport. The built-in
// transports (embedded, Logbook protocol and Kafka protocol) all pass it.
package streamtest

import (
	"testing"

	"logbook/engine/stream"
)

// Traits lists optional transport features. A transport must reject requests for a feature that it lacks.
type Traits struct {
	// Partitioners is true if the partitioner can be configured per topic. Kafka has no such topic config, so the Kafka
	// transport accepts only murmur2.
	Partitioners bool
	// ShortSessions means that session timeouts below six seconds, Kafka's default minimum, are allowed.
	ShortSessions bool
	// SeenAtOnce is true if consumers can read a transaction's records as soon as the commit call returns. On Kafka there
	// is a short delay.
	SeenAtOnce bool
}

// Test runs the conformance suite. It calls open in each subtest to get a client for a cluster or directory without
// topics. Subtests that alter topics are skipped unless the transport implements stream.Admin.
func Test(t *testing.T, open func(t *testing.T) *stream.Client, traits Traits) {
	s := &suite{open: open, traits: traits}
	t.Run("Topics", s.topics)
	t.Run("FetchProcessCommit", s.fetchProcessCommit)
	t.Run("SeekMovesThePositionOnly", s.seekMovesThePositionOnly)
	t.Run("WaitingForRecords", s.waitingForRecords)
	t.Run("PartialBatches", s.partialBatches)
	t.Run("UncommittedLag", s.uncommittedLag)
	t.Run("CancelledJoin", s.cancelledJoin)
	t.Run("HandlingTimeout", s.handlingTimeout)
	t.Run("ExternalOffsetStore", s.externalOffsetStore)
	t.Run("ManySenders", s.manySenders)
	t.Run("PartitionOrder", s.partitionOrder)
	t.Run("OffsetReset", s.offsetReset)
	t.Run("TransactionAtomicity", s.transactionAtomicity)
	t.Run("FetchBeforeTransact", s.fetchBeforeTransact)
	t.Run("Administration", s.administration)
	t.Run("AddedPartitions", s.addedPartitions)
	t.Run("RecreatedTopic", s.recreatedTopic)
	t.Run("Follow", s.follow)
	t.Run("AsynchronousFailure", s.asynchronousFailure)
	t.Run("ExactlyOnce", s.exactlyOnce)
}

type suite struct {
	open   func(t *testing.T) *stream.Client
	traits Traits
}
