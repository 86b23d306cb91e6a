package stream

import (
	"context"
	"errors"

	"logbook/engine/failure"
	"logbook/engine/topic"
)

// ErrTopicRecreated reports that a topic was deleted and created again while it was being read.
var ErrTopicRecreated = errors.New("stream: the topic was deleted and recreated")

// topicIdentity holds the topic ID and leader epoch that a reader last saw, to detect that the topic was deleted and
// recreated.
type topicIdentity struct {
	known bool
	epoch int32 // the highest leader epoch seen
	id    topic.ID
}

func (i *topicIdentity) replacedBy(f Fetched) bool {
	var none topic.ID
	return i.known && (f.TopicEpoch > i.epoch || f.TopicID != i.id && f.TopicID != none && i.id != none)
}

// fetch reads a partition. If the topic was recreated, it returns ErrTopicRecreated and the new log start offset.
func (i *topicIdentity) fetch(ctx context.Context, session FetchSession, q Fetch) (Fetched, error) {
	q.LeaderEpoch = i.epoch
	f, err := session.Fetch(ctx, q)
	if e, ok := errors.AsType[*failure.Error](err); ok && e.Code == failure.OutOfRange && i.known {
		// The offset may be out of range because the topic was recreated. Fetch at a valid offset to find out.
		probe, probeErr := session.Fetch(ctx, Fetch{Partition: q.Partition, Offset: e.LogEndOffset, MaxBytes: 1, LeaderEpoch: i.epoch})
		if probeErr == nil && i.replacedBy(probe) {
			f, err = probe, nil
		}
	}
	if err != nil {
		return f, err
	}
	replaced := i.replacedBy(f)
	*i = topicIdentity{known: true, epoch: max(i.epoch, f.LeaderEpoch), id: f.TopicID}
	if replaced {
		return Fetched{LogStartOffset: f.LogStartOffset}, ErrTopicRecreated
	}
	return f, nil
}
