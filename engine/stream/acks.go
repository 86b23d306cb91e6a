package stream

// Acks is the acknowledgement level of a write. The empty value selects the broker's default.
type Acks string

// The values of Acks.
const (
	AcksDefault Acks = ""
	AcksLeader  Acks = "leader" // durable on the leader, like Kafka's acks=1
	// AcksQuorum is Kafka's acks=all: despite the name, it waits for the whole ISR, and it enforces
	// min.insync.replicas. If a replica fails, the write waits until it is removed from the ISR.
	AcksQuorum Acks = "quorum"
	// AcksKafkaAll is AcksQuorum under Kafka's name.
	AcksKafkaAll Acks = AcksQuorum
	// AcksFailFast is stricter than Kafka's acks=all: if an in-sync replica fails, the write fails
	// with failure.Replication instead of waiting for the ISR to shrink. The Kafka protocol has no
	// such level, so Kafka connections use plain acks=all.
	AcksFailFast Acks = "all"
)

// canonical maps Kafka's numbers to acks=all, which satisfies each of them. Kafka connections do the
// same with any value that is not a constant, and programs may rely on that durability.
func (a Acks) canonical() Acks {
	if a == "0" || a == "1" || a == "-1" {
		return AcksKafkaAll
	}
	return a
}
