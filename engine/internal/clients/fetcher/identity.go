package fetcher

import (
	"context"
	"errors"

	"logbook/engine/failure"
	"logbook/engine/topic"
)

// ErrTopicRecreated is stream.ErrTopicRecreated.
var ErrTopicRecreated = errors.New("stream: the topic was deleted and recreated")

// Identity holds the topic ID and leader epoch that a reader last saw, to detect that the topic was deleted and
// recreated, or that its log was truncated.
type Identity struct {
	known bool
	first int32 // from IdentifyByEpoch
	epoch int32 // the highest leader epoch seen
	id    topic.ID
	read  progress
}

// progress is the NextOffset of a response, with its LeaderEpoch.
type progress struct {
	known bool
	next  int64
	epoch int32
}

// Seek notes that the program has chosen the next offset, whatever became of the earlier records.
func (i *Identity) Seek() { i.read = progress{} }

// IdentifyByID returns the identity of the topic with an ID.
func IdentifyByID(id topic.ID) Identity { return Identity{known: true, id: id} }

// IdentifyByEpoch returns the identity of a topic from its first leader epoch, which is 0 if the
// broker does not report it, and an epoch that all its partitions have reached.
func IdentifyByEpoch(first, reached int32) Identity {
	return Identity{known: true, first: first, epoch: max(first, reached)}
}

// Known reports whether the identity is set, from metadata or by a successful fetch.
func (i *Identity) Known() bool { return i.known }

// ID returns the topic ID, which is zero if the transport reports none.
func (i *Identity) ID() topic.ID { return i.id }

// Learn adds what a later fetch has found out about the same topic.
func (i *Identity) Learn(later Identity) {
	*i = Identity{known: later.known, epoch: max(i.epoch, later.epoch), id: later.id}
}

// ReplacedBy reports whether current, which comes from metadata, is another topic.
func (i *Identity) ReplacedBy(current Identity) bool {
	return i.replacedBy(Response{TopicID: current.id, TopicEpoch: current.first})
}

func (i *Identity) replacedBy(f Response) bool {
	var none topic.ID
	return i.known && (f.TopicEpoch > i.epoch || (f.TopicID != i.id && f.TopicID != none && i.id != none))
}

// Fetch reads a partition. If the topic was recreated, it returns ErrTopicRecreated and the new log start offset.
// The first fetch does not wait, so that the topic cannot be recreated unnoticed meanwhile.
func (i *Identity) Fetch(ctx context.Context, fetch Func, q Request) (Response, error) {
	if !i.known {
		q.MaxWait = 0
	}
	q.LeaderEpoch = i.epoch
	if i.read.known && i.read.next == q.Offset {
		q.OffsetEpoch = new(i.read.epoch)
	}
	f, err := fetch(ctx, q)
	if e, ok := errors.AsType[*failure.Error](err); ok && e.Code == failure.OutOfRange && i.known {
		// The offset may be out of range because the topic was recreated. Fetch at a valid offset to find out.
		probe, probeErr := fetch(ctx, Request{Partition: q.Partition, Offset: e.LogEndOffset, MaxBytes: 1, LeaderEpoch: i.epoch})
		if probeErr != nil && !errors.Is(probeErr, failure.OutOfRange) {
			return Response{}, probeErr // a reset could otherwise skip a new topic's records
		}
		if probeErr == nil && i.replacedBy(probe) {
			f, err = probe, nil
		}
	}
	if err != nil {
		return f, err
	}
	replaced := i.replacedBy(f)
	*i = Identity{known: true, epoch: max(i.epoch, f.LeaderEpoch), id: f.TopicID, read: i.read}
	if replaced {
		i.read = progress{}
		return Response{LogStartOffset: f.LogStartOffset}, ErrTopicRecreated
	}

	// A reader can wait above the high watermark, where any election may replace records.
	if f.LeaderEpoch >= 0 && f.NextOffset <= f.HighWatermark {
		i.read = progress{known: true, next: f.NextOffset, epoch: f.LeaderEpoch}
	}
	return f, nil
}
