package stage_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"logbook/engine/lab/stage"
)

func openOrders() (*stage.Stage, stage.Partition) {
	s := stage.Open(stage.Options{Latency: 10 * time.Millisecond})
	s.CreateTopic("orders", 1, 3)
	return s, stage.Partition{Topic: "orders"}
}

func TestProducerRetriesAcrossAFailover(t *testing.T) {
	for idempotent, want := range map[bool][]string{false: {"a", "a", "b"}, true: {"a", "b"}} {
		s, p := openOrders()
		producer := s.NewProducer(stage.ProducerOptions{Idempotent: idempotent})
		producer.DropNextAck()
		producer.Send(p, "a")
		producer.Send(p, "b")
		s.Advance(100 * time.Millisecond)
		assert.Empty(t, producer.Acknowledged())
		s.PowerOff(s.Leader(p))
		s.Until(func() bool { return len(producer.Acknowledged()) == 2 })
		assert.Equal(t, want, s.Read(p))
	}
}

func TestGroupResumesAtItsCommittedOffset(t *testing.T) {
	s, p := openOrders()
	producer, group := s.NewProducer(stage.ProducerOptions{Idempotent: true}), s.NewGroup("billing", p.Topic, stage.GroupOptions{})
	assert.Zero(t, group.Committed(p))
	producer.Send(p, "a")
	group.Start(1)
	s.Until(func() bool { return group.Committed(p) == 1 })

	group.Kill(1)
	for id := range stage.BrokerID(3) {
		s.PowerOff(id + 1)
	}
	assert.EqualValues(t, -1, group.Committed(p))
	producer.Send(p, "b")
	group.Start(2)
	s.Advance(time.Second)
	for id := range stage.BrokerID(3) {
		s.Start(id + 1)
	}
	s.Until(func() bool { return group.Committed(p) == 2 })
	assert.Equal(t, []string{"a"}, group.Processed(1))
	assert.Equal(t, []string{"b"}, group.Processed(2))
}

func TestNewGroupChecksItsArguments(t *testing.T) {
	s, p := openOrders()
	assert.Panics(t, func() { s.NewGroup("", p.Topic, stage.GroupOptions{}) })
	assert.Panics(t, func() { s.NewGroup("billing", p.Topic, stage.GroupOptions{MaxPollRecords: -1}) })
	assert.Panics(t, func() { s.NewGroup("billing", p.Topic, stage.GroupOptions{MaxPollInterval: time.Hour}) })
}
