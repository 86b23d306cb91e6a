package stage

import (
	"fmt"
	"slices"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// Partition names a partition.
type Partition = service.Partition

// Acks is a producer's acks setting: AcksAll or AcksLeader.
type Acks = replica.Acks

// Values of the producer's acks setting, as Kafka defines them. AcksAll is stream.AcksKafkaAll, which Logbook's own
// protocol calls "quorum": it succeeds if a follower leaves the ISR while the write waits.
const (
	AcksAll    = replica.Quorum   // acks=all: every in-sync replica has the record
	AcksLeader = replica.OnLeader // acks=1: the leader has it
)

// Write is the outcome of a produce request.
type Write struct {
	Done   bool // the broker has responded
	Offset int64
	Took   time.Duration
	Err    error
}

// Send sends a produce request to a broker and does not wait for the response.
func (s *Stage) Send(at BrokerID, p Partition, acks replica.Acks, value string) *Write {
	s.warnIfUnknown(p)
	if !s.Up(at) {
		return &Write{Done: true, Err: fmt.Errorf("stage: broker %d is down; start it, or send to another broker", at)}
	}
	w := &Write{}
	batch, err := commitlog.NewBatch(record.V2, []record.Record{{Value: []byte(value)}}, record.Encoding{Timestamp: s.now}, commitlog.Limits{})
	if err != nil {
		w.Done, w.Err = true, err
		return w
	}
	began := s.now
	s.Service(at).Produce(service.Produce{Topic: p.Topic, Partition: p.ID, Acks: &acks, Batch: batch}, func(stored service.Produced, err error) {
		w.Done, w.Offset, w.Took, w.Err = true, stored.BaseOffset, s.now.Sub(began), err
	})
	return w
}

// Produce sends a record to a broker and waits for the response. It returns the record's offset and the latency.
func (s *Stage) Produce(at BrokerID, p service.Partition, acks replica.Acks, value string) (offset int64, took time.Duration, err error) {
	w := s.Send(at, p, acks, value)
	s.await(fmt.Sprintf("broker %d to acknowledge %q", at, value), func() bool { return w.Done }, p)
	return w.Offset, w.Took, w.Err
}

// UntilInSync runs the cluster until the ISR of a partition has n members.
func (s *Stage) UntilInSync(p Partition, n int) {
	s.await(fmt.Sprintf("an ISR of size %d", n), func() bool { return len(s.leaderStatus(p).ISR) == n }, p)
	s.checkPartition(p)
}

// UntilAllInSync runs the cluster until every broker serves, and every partition has a leader and
// all its replicas in sync. A rolling restart waits for that before it stops the next broker.
func (s *Stage) UntilAllInSync() {
	const checkEvery = 10 * time.Millisecond // a check after every event would be slow

	var nextCheck time.Duration
	s.await("every replica to be in sync", func() bool {
		if s.Now() < nextCheck {
			return false
		}
		if s.isAllInSync() {
			return true
		}
		nextCheck = s.Now() + checkEvery
		return false
	})
}

func (s *Stage) isAllInSync() bool {
	if slices.ContainsFunc(s.brokers, func(b *broker) bool { return !s.isServing(b) }) {
		return false
	}

	image := s.adminService().Image()
	for _, name := range image.Topics() {
		for id := range image.Topic(name).Partitions {
			p := Partition{Topic: name, ID: id}
			a, _ := image.Assignment(p)
			if min(len(a.ISR), len(s.leaderStatus(p).ISR)) < len(a.Replicas) {
				return false
			}
		}
	}
	return true
}

// isServing reports whether a broker runs, and the controller has admitted it since it started.
func (s *Stage) isServing(b *broker) bool {
	return b.up && b.service.CaughtUp() && s.adminService().Image().Usable(b.id)
}

// UntilLed runs the cluster until p has a leader other than the given broker, and returns that leader. Pass 0 to accept
// any leader.
func (s *Stage) UntilLed(p Partition, not BrokerID) (leader BrokerID) {
	if not != 0 {
		s.warnIfNoBroker(not)
	}
	s.await(fmt.Sprintf("a leader other than broker %d", not), func() bool {
		leader = s.leaderStatus(p).Leader
		return leader != 0 && leader != not
	}, p)
	return leader
}
