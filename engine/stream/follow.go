package stream

import (
	"context"
	"errors"
	"iter"
	"sync"
	"time"
)

// Follow iterates over all partitions of the topic from their start, and then waits for new records, including those
// of partitions that are added later. It uses no group and commits nothing. Records of one partition come in order.
//
// caughtUp, if not nil, is called once, on the loop's goroutine, after all committed records that existed at the start
// have been yielded. If a transaction was open at the start, the call waits for that transaction to end.
//
// The iteration ends without an error when ctx is done. It also ends after yielding an error: ErrTopicRecreated
// (discard any state built from the records and call Follow again), failure.OutOfRange (retention deleted unread
// records), failure.UnknownTopic, failure.Unavailable, failure.Damaged, ErrClosed.
func (t *TopicHandle) Follow(ctx context.Context, caughtUp func()) iter.Seq2[Delivered, error] {
	return func(yield func(Delivered, error) bool) {
		f := &followLoop{topic: t, batches: make(chan prefetchResult)}
		if err := f.run(ctx, caughtUp, yield); err != nil && ctx.Err() == nil {
			yield(Delivered{}, t.c.mapClosed(err))
		}
	}
}

// followLoop holds the state of one TopicHandle.Follow iteration.
type followLoop struct {
	topic      *TopicHandle
	session    FetchSession
	partitions []Partition // partitions that have a reader
	batches    chan prefetchResult
	readers    sync.WaitGroup
}

func (f *followLoop) run(ctx context.Context, caughtUp func(), yield func(Delivered, error) bool) (err error) {
	if f.session, err = f.topic.c.openFetchSession(); err != nil {
		return err
	}
	defer f.session.Close()
	defer f.readers.Wait()
	ctx, cancel := f.topic.c.deriveContext(ctx)
	defer cancel()
	if err := f.addPartitions(ctx); err != nil {
		return err
	}
	behind, err := f.topic.c.listOffsets(ctx, f.partitions, HighWatermark)
	refresh := time.NewTicker(metadataMaxAge)
	defer refresh.Stop()
	for err == nil && ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-refresh.C:
			err = f.addPartitions(ctx)
		case b := <-f.batches:
			if b.err != nil {
				return b.err
			}
			for _, r := range b.records {
				if err := f.topic.c.checkRead(ctx); err != nil {
					return err
				}
				if !yield(Delivered{Topic: b.p.Topic, Partition: b.p.ID, Record: r}, nil) {
					return nil
				}
			}
			if end, ok := behind[b.p]; ok && b.next >= end {
				delete(behind, b.p)
				if len(behind) == 0 && caughtUp != nil {
					caughtUp()
				}
			}
		}
	}
	return errors.Join(err, ctx.Err())
}

// addPartitions starts a reader for each partition that has none.
func (f *followLoop) addPartitions(ctx context.Context) error {
	if err := f.topic.Refresh(ctx); err != nil {
		return err
	}
	count := f.topic.Partitions()
	for id := len(f.partitions); id < count; id++ {
		p := Partition{Topic: f.topic.name, ID: id}
		f.partitions = append(f.partitions, p)
		f.readers.Go(func() { f.read(ctx, Fetch{Partition: p, MaxBytes: prefetchBytes(count)}) })
	}
	return nil
}

// read fetches from one partition until an error occurs. The first fetch is not a long poll, so that an empty
// partition counts as caught up immediately.
func (f *followLoop) read(ctx context.Context, q Fetch) {
	var topic topicIdentity
	for {
		got, err := topic.fetch(ctx, f.session, q)
		if e := asOutOfRange(err); e != nil && !topic.Known() && e.LogStartOffset > q.Offset {
			q.Offset = e.LogStartOffset
			continue
		}
		q.Offset, q.MaxWait = max(q.Offset, got.NextOffset), maxWait
		select {
		case f.batches <- prefetchResult{p: q.Partition, records: got.Records, next: q.Offset, err: err}:
		case <-ctx.Done():
			return
		}
		if err != nil {
			return
		}
	}
}
