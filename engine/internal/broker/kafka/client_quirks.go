package kafka

import (
	"strconv"
	"strings"
)

// clientSoftware is what a connection's ApiVersions request says about the client (KIP-511).
type clientSoftware struct {
	asked         bool  // the connection has sent ApiVersions
	askedIn       int16 // the version of that request; from 3 on, it has a name and a version
	name, version string
}

// A quirk is a way in which some clients differ, where no one answer is safe for all.
type quirk int

const (
	resendsInNewEpoch quirk = iota
	renewsEpochOnAbort
	meansEpochZero
	sendsInTurn
	failsOnRetry
	endsOnce
	rewindsAtEmptyBatch
)

// quirks is all that the broker knows about particular clients. Each row reports whether a client
// has the quirk, given the version of the request at hand.
var quirks = [...]func(s clientSoftware, version int16) bool{
	// librdkafka answers OUT_OF_ORDER_SEQUENCE_NUMBER by resending stored batches in a new epoch.
	// Other clients need that error to start their recovery. See gaps.
	resendsInNewEpoch: func(s clientSoftware, _ int16) bool { return s.isLibrdkafka() },

	// librdkafka reuses an aborted transaction's sequence numbers. From 2.0 on, UNKNOWN_PRODUCER_ID
	// makes it take a new epoch before its abort succeeds. Other clients fail at that error.
	renewsEpochOnAbort: func(s clientSoftware, _ int16) bool { return s.librdkafkaMajor() >= 2 },

	// Java and librdkafka commit -1 for an unknown leader epoch. Go programs commit a zero value.
	meansEpochZero: func(s clientSoftware, _ int16) bool {
		return s.isLibrdkafka() || s.name == "apache-kafka-java"
	},

	// An idempotent sarama producer has one request in flight, and can give up on a refused batch
	// without resending it. With an old Config.Version, it sends no ApiVersions. franz-go also
	// omits that request on most connections, but produces in a later version.
	sendsInTurn: func(s clientSoftware, produce int16) bool {
		return s.name == "sarama" || !s.asked && produce <= 7
	},

	// KafkaJS, which has no name, can move records to another partition when it retries a send.
	failsOnRetry: func(s clientSoftware, produce int16) bool { return s.name == "" && produce <= 7 },

	// KafkaJS does not retry an EndTxn, and its producer is unusable after one has failed.
	endsOnce: func(s clientSoftware, endTxn int16) bool { return s.name == "" && endTxn <= 1 },

	// kafka-go's Reader and Conn go back to offset 1 after a response that has only an empty batch.
	// Other clients need that batch to reach the end of the log. kafka-go has no name either, but
	// no other client combines these two versions.
	rewindsAtEmptyBatch: func(s clientSoftware, fetch int16) bool {
		return s.asked && s.askedIn == 0 && fetch == 10
	},
}

// has reports whether the client has a quirk. version is that of the request at hand.
func (c *conn) has(q quirk, version int16) bool {
	var s clientSoftware
	if known := c.software.Load(); known != nil {
		s = *known
	}
	return quirks[q](s, version)
}

func (s clientSoftware) isLibrdkafka() bool {
	return strings.Contains(s.name, "rdkafka") || strings.HasPrefix(s.name, "confluent-kafka") ||
		strings.Contains(s.version, "rdkafka-")
}

// librdkafkaMajor returns the major version of the client's librdkafka, or 0 if it is unknown. Most
// bindings append that version to their own. Those for Go and .NET share their major version with it.
func (s clientSoftware) librdkafkaMajor() int {
	version := s.version
	if _, own, ok := strings.CutLast(version, "rdkafka-"); ok {
		version = own
	} else if s.name != "librdkafka" && s.name != "confluent-kafka-go" && s.name != "confluent-kafka-dotnet" {
		return 0
	}

	major, _, _ := strings.Cut(strings.TrimPrefix(version, "v"), ".")
	n, _ := strconv.Atoi(major) // 0 for anything but a number
	return n
}
