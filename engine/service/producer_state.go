package service

import (
	"encoding/binary"
	"io"

	"logbook/engine/commitlog"
)

// Producers describes the idempotent producers that have written to a partition.
//
// Errors: UnknownTopic, UnknownPartition, NotLeader, Unavailable, Damaged (corrupt log).
func (s *Service) Producers(p Partition) ([]commitlog.ProducerBatch, error) {
	if err := s.Image().Check(p); err != nil {
		return nil, s.wrapError(err)
	}
	all, err := s.node.Producers(p)
	return all, s.wrapError(err)
}

// OpenTransactions returns the first offset of each open transaction in a partition, by producer ID.
//
// Errors: UnknownTopic, UnknownPartition, NotLeader, Unavailable, Damaged (corrupt log).
func (s *Service) OpenTransactions(p Partition) (map[int64]int64, error) {
	if err := s.Image().Check(p); err != nil {
		return nil, s.wrapError(err)
	}
	all, err := s.node.OpenTransactions(p)
	out := map[int64]int64{}
	for _, t := range all {
		out[t.ProducerID] = t.First
	}
	return out, s.wrapError(err)
}

// NewProducerID generates a random producer ID.
//
// Errors: Internal, if Config.Random fails.
func (s *Service) NewProducerID() (int64, error) {
	var b [8]byte
	if _, err := io.ReadFull(s.cfg.Random, b[:]); err != nil {
		return 0, s.wrapError(err)
	}
	return int64(binary.BigEndian.Uint64(b[:]) >> 1), nil
}
