package client

import (
	"math/rand/v2"
	"sync"

	"logbook/engine/internal/clients/idempotence"
	"logbook/engine/wire"
)

// sequencePool holds a client's idle sequences. Each write borrows one, so concurrent writes to a partition use
// different producer IDs and never wait for each other, while consecutive writes reuse the same ID.
type sequencePool struct {
	mu   sync.Mutex
	idle map[wire.TopicPartition][]*idempotence.Sequence
}

// retired holds the sequences of closed clients for reuse. A program that opens a client for each write would otherwise
// push other producers out of the brokers' producer state.
var retired struct {
	sync.Mutex
	sequences []*idempotence.Sequence
}

const maxRetired = 1024

func (s *sequencePool) take(p wire.TopicPartition) *idempotence.Sequence {
	s.mu.Lock()
	defer s.mu.Unlock()
	if idle := s.idle[p]; len(idle) > 0 {
		s.idle[p] = idle[:len(idle)-1]
		return idle[len(idle)-1]
	}
	retired.Lock()
	defer retired.Unlock()
	n := len(retired.sequences)
	if n == 0 {
		return idempotence.New(rand.Int64)
	}
	sequence := retired.sequences[n-1]
	retired.sequences = retired.sequences[:n-1]
	sequence.BumpEpoch()
	return sequence
}

func (s *sequencePool) put(p wire.TopicPartition, sequence *idempotence.Sequence) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.idle == nil {
		s.idle = map[wire.TopicPartition][]*idempotence.Sequence{}
	}
	s.idle[p] = append(s.idle[p], sequence)
}

// retire hands the idle sequences over to later clients.
func (s *sequencePool) retire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	retired.Lock()
	defer retired.Unlock()
	for _, idle := range s.idle {
		retired.sequences = append(retired.sequences, idle[:min(len(idle), maxRetired-len(retired.sequences))]...)
	}
	s.idle = nil
}
