package controller

import (
	"slices"

	"logbook/engine/internal/candidates"
	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// These functions run unclean elections from the metadata alone, so the winner may have the least
// complete log. Logbook's own brokers do not call them.

// RegisterBroker is like [Fencing.RegisterBroker], with the unclean elections of [FenceBroker].
func RegisterBroker(
	image *metadata.Image, r metadata.BrokerRecord, defaultMinISR int,
) ([]metadata.Record, error) {
	return Fencing{DefaultMinISR: defaultMinISR, unclean: true}.RegisterBroker(image, r)
}

// FenceBroker is like [Fencing.FenceBroker], but a partition that would be left without a leader
// passes to any unfenced replica if its topic sets unclean.leader.election.enable.
func FenceBroker(
	image *metadata.Image, id replica.BrokerID, defaultMinISR int,
) ([]metadata.Record, error) {
	return Fencing{DefaultMinISR: defaultMinISR, unclean: true}.FenceBroker(image, id)
}

// UnfenceBroker is like [Fencing.UnfenceBroker], but also elects a usable out-of-sync replica if
// its topic sets unclean.leader.election.enable.
func UnfenceBroker(
	image *metadata.Image, id replica.BrokerID, unusable []Partition, defaultMinISR int,
) ([]metadata.Record, error) {
	out, err := Fencing{DefaultMinISR: defaultMinISR}.UnfenceBroker(image, id, unusable)
	if len(out) == 0 {
		return nil, err
	}

	for _, p := range image.ReplicasOn(id) {
		a, _ := image.Assignment(p)
		allowed := a.Leader == replica.None && image.Topic(p.Topic).Settings.Unclean()
		outOfSync := !candidates.Has(a, id)
		if !allowed || !outOfSync || slices.Contains(unusable, p) {
			continue
		}

		next, err := withLeader(a, id)
		if err != nil {
			return nil, err
		}
		out = append(out, assignmentRecord(image, p, withUncleanLeader(next, id)))
	}
	return out, nil
}
