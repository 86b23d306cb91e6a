package server

import (
	"time"

	"logbook/engine/metadata"
	"logbook/engine/topic"
)

// defaultsVariable is the environment variable that selects Logbook's or Kafka's default settings. It is read first,
// so that other variables can override those defaults.
const defaultsVariable = "LOGBOOK_DEFAULTS"

// applyKafkaDefaults switches to Apache Kafka's defaults. Kafka's 7-day retention applies only to a new cluster,
// because it would delete an existing cluster's older records. Unlike Kafka, Logbook still fsyncs before acknowledging
// and binds to loopback.
func (s *Settings) applyKafkaDefaults() {
	s.MinInSync, s.replication = 1, 1
	s.LagTimeout, s.InitialRebalanceDelay = 30*time.Second, 3*time.Second
	s.newCluster = topic.Settings{
		"log.retention.ms":        "604800000",  // 7 days
		"log.segment.bytes":       "1073741824", // 1 GiB
		metadata.OffsetsRetention: "10080",      // 7 days
	}
}
