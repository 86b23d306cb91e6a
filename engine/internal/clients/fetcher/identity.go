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
	seen  topic.Identity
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

// NewIdentity returns the Identity of a reader that has looked its topic up.
func NewIdentity(t topic.Identity) Identity { return Identity{known: true, seen: t} }

// Known reports whether the identity is set, from metadata or by a successful fetch.
func (i *Identity) Known() bool { return i.known }

// Topic returns what the reader knows of its topic.
func (i *Identity) Topic() topic.Identity { return i.seen }

// Learn adds what a later fetch has found out about the same topic.
func (i *Identity) Learn(later Identity) {
	later.seen.LeaderEpoch = max(i.seen.LeaderEpoch, later.seen.LeaderEpoch)
	*i = Identity{known: later.known, seen: later.seen}
}

// ReplacedBy reports whether current, which comes from metadata, is another topic.
func (i *Identity) ReplacedBy(current Identity) bool {
	return i.known && i.seen.ReplacedBy(current.seen)
}

func (i *Identity) replacedBy(f Response) bool {
	return i.known && i.seen.ReplacedBy(topic.Identity{ID: f.TopicID, FirstEpoch: f.TopicEpoch})
}

// Fetch reads a partition. If the topic was recreated, it returns ErrTopicRecreated and the new log start offset.
// The first fetch does not wait, so that the topic cannot be recreated unnoticed meanwhile.
func (i *Identity) Fetch(ctx context.Context, fetch Func, q Request) (Response, error) {
	if !i.known {
		q.MaxWait = 0
	}
	q.LeaderEpoch = i.seen.LeaderEpoch
	if i.read.known && i.read.next == q.Offset {
		q.OffsetEpoch = new(i.read.epoch)
	}
	f, err := fetch(ctx, q)
	if e, ok := errors.AsType[*failure.Error](err); ok && e.Code == failure.OutOfRange && i.known {
		// The offset may be out of range because the topic was recreated. Fetch at a valid offset to find out.
		probe, probeErr := fetch(ctx, Request{Partition: q.Partition, Offset: e.LogEndOffset, MaxBytes: 1, LeaderEpoch: q.LeaderEpoch})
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
	i.known = true
	i.seen = topic.Identity{ID: f.TopicID, LeaderEpoch: max(q.LeaderEpoch, f.LeaderEpoch)}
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
