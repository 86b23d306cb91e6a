// Package streamtest (public API) is a conformance test suite for implementations of stream.Transport. The built-in
// transports (embedded, Logbook protocol and Kafka protocol) all pass it.
package streamtest

import (
	"testing"
	"testing/synctest"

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
	// NoShareGroups means that the log lacks share groups (KIP-932), and the settings of groups.
	NoShareGroups bool
	// VirtualTime runs each subtest, including the call of open, under testing/synctest, so that a stall of the machine
	// cannot expire a short session. The transport must not use sockets.
	VirtualTime bool
}

// Test runs the conformance suite. It calls open in each subtest to get a client for a cluster or directory without
// topics.
func Test(t *testing.T, open func(t *testing.T) *stream.Client, traits Traits) {
	s := &suite{open: open, traits: traits}
	s.run(t, "Topics", s.topics)
	s.run(t, "FetchProcessCommit", s.fetchProcessCommit)
	s.run(t, "SeekMovesThePositionOnly", s.seekMovesThePositionOnly)
	s.run(t, "WaitingForRecords", s.waitingForRecords)
	s.run(t, "PartialBatches", s.partialBatches)
	s.run(t, "UncommittedLag", s.uncommittedLag)
	s.run(t, "CancelledJoin", s.cancelledJoin)
	s.run(t, "HandlingTimeout", s.handlingTimeout)
	s.run(t, "ExternalOffsetStore", s.externalOffsetStore)
	s.run(t, "ManySenders", s.manySenders)
	s.run(t, "PartitionOrder", s.partitionOrder)
	t.Run("OffsetReset", s.offsetReset)
	s.run(t, "TransactionAtomicity", s.transactionAtomicity)
	t.Run("FetchBeforeTransact", s.fetchBeforeTransact)
	s.run(t, "Administration", s.administration)
	s.run(t, "AddedPartitions", s.addedPartitions)
	s.run(t, "RecreatedTopic", s.recreatedTopic)
	s.run(t, "Follow", s.follow)
	s.run(t, "AsynchronousFailure", s.asynchronousFailure)
	s.run(t, "ExactlyOnce", s.exactlyOnce)
	s.run(t, "FixedTraits", s.fixedTraits)
	s.run(t, "SharedBuffers", s.sharedBuffers)
	s.run(t, "IdentifyTopic", s.identifyTopic)
	s.run(t, "RecreatedBeforeFirstFetch", s.recreatedBeforeFirstFetch)
	s.run(t, "StaleCommits", s.staleCommits)
	s.run(t, "SetAndDeleteOffsets", s.setAndDeleteOffsets)
	s.run(t, "OpenTransaction", s.openTransaction)
	s.run(t, "ReleasedMember", s.releasedMember)
	s.run(t, "ShareGroups", s.shareGroups)
	s.run(t, "GroupSettings", s.groupSettings)
}

type suite struct {
	open   func(t *testing.T) *stream.Client
	traits Traits
}

// run runs a subtest that has no subtests of its own, in virtual time if the transport allows it.
func (s *suite) run(t *testing.T, name string, test func(*testing.T)) {
	if s.traits.VirtualTime {
		t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
	} else {
		t.Run(name, test)
	}
}
