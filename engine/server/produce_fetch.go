package server

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/wire"
)

func handleProduce(s *session, q wire.Produce, reply func(any, error)) {
	p := service.Produce{Topic: q.Topic, Partition: q.Partition, Timeout: time.Duration(q.TimeoutMS) * time.Millisecond, Copied: q.Copied}
	if q.Acks != "" {
		acks, err := replica.ParseAcks(q.Acks)
		if err != nil {
			reply(nil, badRequest("%v", err))
			return
		}
		p.Acks = &acks
	}
	var err error
	switch {
	case len(q.Records)+len(q.Batches) == 0:
		err = badRequest("produce request contains no records")
	case len(q.Records) > 0 && len(q.Batches) > 0:
		err = badRequest("produce request must contain either JSON records or binary batches, not both")
	case len(q.Batches) > 0 && q.Partition == service.AnyPartition:
		err = badRequest("produce request with binary batches must specify a partition")
	case q.ProducerID < 0 || q.ProducerEpoch < 0 || q.Sequence < 0:
		err = badRequest("producer_id is %d, producer_epoch is %d and sequence is %d; none may be negative", q.ProducerID, q.ProducerEpoch, q.Sequence)
	case q.ProducerID > 0 && (len(q.Batches) > 0 || q.Partition == service.AnyPartition):
		err = badRequest("produce request with a producer_id must contain JSON records and specify a partition")
	case len(q.Batches) > 0:
		p.Batch, err = s.b.service.Take(p, q.Batches, q.Stamp)
	default:
		p.Key = q.Records[0].Key
		if q.ProducerID > 0 {
			p.Producer = &record.Producer{ID: q.ProducerID, Epoch: q.ProducerEpoch, BaseSequence: q.Sequence}
		}
		records := make([]record.Record, len(q.Records))
		for i, r := range q.Records {
			records[i] = r.Record()
		}
		p.Batch, err = s.b.service.Encode(p, records)
	}
	if err != nil {
		reply(nil, err)
		return
	}
	s.b.service.ProduceFor(q.TransactionalID, p, func(at service.Produced, err error) {
		if err == nil {
			s.b.memory.Reuse(q.Batches) // safe to recycle: after a successful append, the log no longer references the buffer
		}
		reply(wire.ProduceReply{Partition: at.Partition, Offset: at.BaseOffset, Timestamp: at.Timestamp.UnixMilli()}, err)
	})
}

// memoryPerFetchedByte is how much memory to reserve per fetched byte. A fetch holds its records in several forms at
// once: as stored, decoded, and base64-encoded.
const memoryPerFetchedByte = 4

func handleFetch(s *session, q wire.Fetch, reply func(any, error)) {
	limit := cmp.Or(max(q.MaxBytes, 0), 1<<20)
	limit = min(limit, s.b.cfg.MaxFrame/2) // leave room in the frame for base64 and JSON overhead
	p := service.Partition{Topic: q.Topic, ID: q.Partition}
	if service.IsInternal(q.Topic) {
		reply(nil, badRequest("cannot fetch from internal topic %q; use describe_group to see committed offsets", q.Topic))
		return
	}
	request := service.Fetch{
		Partitions: []service.FetchPartition{{Partition: p, Offset: q.Offset, MaxBytes: limit, LeaderEpoch: q.LeaderEpoch, Committed: true}},
		MaxWait:    time.Duration(max(q.WaitMS, 0)) * time.Millisecond,
	}
	request.Reserve, request.Release = s.b.memory.Reserver(memoryPerFetchedByte)
	w := longPoll{s: s}
	cancel := s.b.service.Fetch(request, func(all []service.Fetched) {
		w.complete()
		f := all[0]
		n := int64(len(f.Frames))
		// Return the memory reserved for the fetched bytes. The encoded response is charged to the memory budget separately.
		defer request.Release(n)
		if f.Err == nil {
			f.Err = s.b.checkTruncation(q, f)
		}
		if f.Err != nil {
			f.Free()
			reply(nil, f.Err)
			return
		}
		epoch := int32(0)
		if t := s.b.service.Image().Topic(q.Topic); t != nil {
			epoch = t.Epoch
		}
		if q.Batches {
			if r, ok := buildBatchReply(epoch, f, q.Codecs); ok {
				reply(borrowedReply{r, f.Free}, nil)
				return
			}
		}
		r, err := buildRecordReply(epoch, q.Offset, limit, f)
		f.Free()
		reply(r, err)
	})
	if request.MaxWait > 0 {
		w.park(cancel)
	}
}

// longPoll is a request that waits for records or for a rebalance. It is canceled when its connection shuts down.
type longPoll struct {
	s    *session
	mu   sync.Mutex
	done bool
	stop func() bool
}

func (w *longPoll) complete() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.done = true
	if w.stop != nil {
		w.stop()
		w.s.pipeline.Use(requestWeight - 1)
	}
}

// park marks a long poll as waiting. It releases most of the poll's share of the connection's in-flight request limit,
// so that other requests can run. cancel is called if the connection shuts down during the wait.
func (w *longPoll) park(cancel func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.done {
		w.stop = context.AfterFunc(w.s.drainCtx, cancel)
		w.s.pipeline.Give(requestWeight - 1)
	}
}

// buildBatchReply returns a fetch response that carries the batches as stored, except those of aborted transactions. It
// reports false if the client could not read them: it needs Kafka's v2 format, and one of the codecs that it lists.
func buildBatchReply(epoch int32, f service.Fetched, codecs string) (_ wire.FetchReply, ok bool) {
	if f.Format != record.V2 || len(f.Frames) == 0 {
		return wire.FetchReply{}, false
	}
	frames, err := record.DescribeAll(f.Format, f.Frames)
	if err != nil {
		return wire.FetchReply{}, false
	}
	r := wire.FetchReply{
		Records: []wire.Record{}, NextOffset: f.Next, HighWatermark: f.PartitionState.LastStableOffset,
		LogStartOffset: f.PartitionState.LogStartOffset, LeaderEpoch: f.PartitionState.LeaderEpoch, TopicEpoch: epoch,
	}
	accepted := strings.Split(codecs, ",")
	for _, frame := range frames {
		if codec := frame.Attributes.Compression(); codec != record.None {
			r.Compression = codec.String()
			if !slices.Contains(accepted, r.Compression) {
				return wire.FetchReply{}, false
			}
		}
	}
	if len(f.Aborted) == 0 {
		r.Batches = f.Frames
		return r, true
	}
	for _, frame := range frames {
		if !slices.ContainsFunc(f.Aborted, func(t commitlog.Transaction) bool { return t.Covers(frame) }) {
			r.Batches = append(r.Batches, frame.Bytes...)
		}
	}
	return r, true
}

// buildRecordReply returns a fetch response with the decoded records, beginning at startOffset.
func buildRecordReply(epoch int32, startOffset int64, limit int, f service.Fetched) (wire.FetchReply, error) {
	reply := wire.FetchReply{
		Records: []wire.Record{}, NextOffset: f.Next, HighWatermark: f.PartitionState.LastStableOffset,
		LogStartOffset: f.PartitionState.LogStartOffset, LeaderEpoch: f.PartitionState.LeaderEpoch, TopicEpoch: epoch,
	}
	frames, _ := record.DescribeAll(f.Format, f.Frames) // ignore the error: decoding the records below reports any corruption
	for _, frame := range frames {
		if codec := frame.Attributes.Compression(); codec != record.None {
			reply.Compression = codec.String()
		}
	}
	size := 0
	for r, err := range f.Records(startOffset) {
		if err != nil {
			return reply, err
		}
		// A compressed batch can expand far beyond the limit, so stop in the middle and leave the rest for the next fetch.
		if size += r.Size(); size > limit && len(reply.Records) > 0 {
			reply.NextOffset = r.Offset
			return reply, nil
		}
		reply.Records = append(reply.Records, wire.FromRecord(r.Clone()))
	}
	return reply, nil
}
