// Package streamtest (public API) helps programs that implement stream.Transport: it is the conformance suite that the embedded,
// Logbook-protocol and Kafka-protocol transports all pass.
package streamtest

import (
	"testing"

	"logbook/engine/stream"
)

// Traits lists optional transport features. A transport must reject requests for a feature that it lacks.
type Traits struct {
	// Partitioners means that a topic can specify its partitioner. Kafka has no such setting, so its transport accepts
	// only murmur2.
	Partitioners bool
	// ShortSessions means that session timeouts below six seconds, Kafka's default minimum, are allowed.
	ShortSessions bool
	// SeenAtOnce means that a transaction is visible as soon as its commit returns. On Kafka there is a short delay.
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
