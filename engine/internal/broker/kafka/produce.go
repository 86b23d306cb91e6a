package kafka

import (
	"encoding/binary"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/commitlog"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// produceRequest tracks a Produce request until every batch has a result.
type produceRequest struct {
	c     *conn
	reply func(kmsg.Response, error)
	q     *kmsg.ProduceRequest // has no Topics if the request is large and decoded incrementally
	body  []byte               // the raw request; nil for a large request that is decoded while it is being read

	mu sync.Mutex
	r  *kmsg.ProduceResponse
	// pending counts the unfinished batches. It includes one extra count while batches are still being submitted, so that
	// the response is not sent early.
	pending int
	failed  bool // at least one batch failed
}

// newProduceRequest starts tracking a Produce request. Passing an error to reply closes the connection.
func (c *conn) newProduceRequest(throttleMillis int32, reply func(kmsg.Response, error)) *produceRequest {
	r := kmsg.NewPtrProduceResponse()
	r.ThrottleMillis = throttleMillis
	c.f.pendingProduces.Add(1)
	return &produceRequest{c: c, reply: reply, r: r, pending: 1}
}

// handleProduce serves Produce. It returns once every batch is queued for appending, which fixes its order in the log.
// It calls reply when every batch has a result. The body argument is the raw request, including the header.
//
// v8 adds per-record errors (KIP-467) and v10 leader hints (KIP-951). v12 adds partitions to a transaction implicitly
// (KIP-890).
func (c *conn) handleProduce(q *kmsg.ProduceRequest, body []byte, throttleMillis int32, reply func(kmsg.Response, error)) {
	x := c.newProduceRequest(throttleMillis, reply)
	x.q, x.body = q, body
	for _, t := range q.Topics {
		if len(t.Partitions) == 0 {
			continue
		}
		to := x.addTopic(t.Topic)
		for _, p := range t.Partitions {
			x.submitBatch(to, p)
		}
	}
	x.finishSubmitting()
}

// produceTopic is a topic of a Produce request.
type produceTopic struct {
	name  string
	index int   // position of this topic in the response's topic list
	err   error // if not nil, every batch for this topic fails with this error
}

// addTopic adds a topic to the reply.
func (x *produceRequest) addTopic(name string) produceTopic {
	rt := kmsg.NewProduceResponseTopic()
	rt.Topic = name
	refused := x.c.checkProduce(x.q, name)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.r.Topics = append(x.r.Topics, rt)
	return produceTopic{name: name, index: len(x.r.Topics) - 1, err: refused}
}

// partitionBatch is one partition's batch and the index of its result in the response.
type partitionBatch struct {
	topic    produceTopic
	index    int
	sequence sequence
	kmsg.ProduceRequestTopicPartition
}

// submitBatch adds a partition to the response and starts appending its batch.
func (x *produceRequest) submitBatch(to produceTopic, p kmsg.ProduceRequestTopicPartition) {
	partition := service.Partition{Topic: to.name, ID: int(p.Partition)}
	s := sequenceOf(x.c.id, x.q, partition, p.Records)

	x.mu.Lock()
	x.pending++
	answers := &x.r.Topics[to.index].Partitions
	b := partitionBatch{to, len(*answers), s, p}
	*answers = append(*answers, kmsg.NewProduceResponseTopicPartition())
	x.mu.Unlock()
	if to.err != nil {
		x.setResult(b, service.Produced{}, to.err)
	} else {
		x.appendBatch(b)
	}
}

// finishSubmitting signals that the request has no more batches.
func (x *produceRequest) finishSubmitting() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.completeOne()
}

// checkProduce returns an error if the request may not write to the topic.
func (c *conn) checkProduce(q *kmsg.ProduceRequest, topic string) error {
	switch {
	case q.TransactionID != nil && c.authorize(metadata.Write, metadata.TransactionResource, *q.TransactionID) != 0:
		return errTransactionalIDDenied
	case q.Acks < -1 || q.Acks > 1:
		return errInvalidAcks
	case c.authorizeTopic(metadata.Write, topic) != 0:
		return errTopicDenied
	case service.IsInternal(topic):
		return errInternalTopic
	}
	return nil
}

// appendBatch validates a batch and starts appending it. It blocks only to consult the transaction
// coordinator.
func (x *produceRequest) appendBatch(b partitionBatch) {
	var parsed *commitlog.Batch
	p := service.Partition{Topic: b.topic.name, ID: int(b.Partition)}
	order := x.orderOf(b.sequence)
	err := x.c.f.svc.Image().Check(p)
	if err == nil {
		parsed, err = x.parseBatch(b)
	}
	if err == nil {
		err = validateBatch(parsed, b.Records)
	}
	if err == nil {
		err = x.c.joinTransaction(x.q, parsed, p)
	}
	if err != nil {
		x.setResult(b, service.Produced{}, err)
		return
	}
	acks := replica.Quorum
	if x.q.Acks == 0 || x.q.Acks == 1 {
		acks = replica.OnLeader
	}
	x.c.f.svc.Produce(service.Produce{
		Topic: b.topic.name, Partition: int(b.Partition), Acks: &acks, Batch: parsed, Timeout: time.Duration(x.q.TimeoutMillis) * time.Millisecond,
		Order: order,
	}, func(out service.Produced, err error) { x.setResult(b, out, err) })
}

// orderOf tells the partition whether a batch may have overtaken a failed one.
func (x *produceRequest) orderOf(s sequence) node.Order {
	if s.number < 0 || x.c.has(sendsInTurn, x.q.Version) {
		return node.OrderUnknown
	}

	latest, refused := x.c.f.refusals.take(s.key)
	switch {
	case refused && s.number <= latest:
		return node.OrderOldest
	case !refused && x.c.has(failsOnRetry, x.q.Version):
		return node.OrderUnknown
	}
	return node.OrderNew
}

// parseBatch validates a batch. Like Kafka, it repairs a header that has the wrong maximum timestamp or claims LogAppendTime.
func (x *produceRequest) parseBatch(b partitionBatch) (*commitlog.Batch, error) {
	parsed, err := x.c.f.svc.ParseBatch(b.topic.name, b.Records)
	wrong, _ := errors.AsType[*record.FrameError](err)
	if err != nil && (wrong == nil || wrong.Field != "max_timestamp") {
		return nil, err
	}
	if err == nil && !record.Attributes(binary.BigEndian.Uint16(b.Records[21:])).LogAppendTime() {
		return parsed, nil
	}
	if err := record.CorrectTimes(b.Records); err != nil {
		return nil, err
	}
	return x.c.f.svc.ParseBatch(b.topic.name, b.Records)
}

// setResult stores the result of a batch in the response.
func (x *produceRequest) setResult(b partitionBatch, out service.Produced, err error) {
	x.c.f.refusals.remember(b.sequence, err)
	// A transaction aborts instead of resending.
	if err != nil && x.q.TransactionID == nil && x.c.has(resendsInNewEpoch, x.q.Version) {
		err = x.c.gaps.explain(b.sequence, err)
	}

	rp := kmsg.NewProduceResponseTopicPartition()
	rp.Partition, rp.BaseOffset, rp.LogAppendTime, rp.LogStartOffset = b.Partition, -1, -1, -1
	rp.ErrorCode, rp.ErrorMessage, rp.ErrorRecords = produceErrorCode(err, x.q.Version), errorMessage(err), x.c.recordErrors(err, b.Records)
	if err == nil || rejectedByLog(err, rp.ErrorCode, b.Records) {
		rp.LogStartOffset = max(0, x.c.logStart(service.Partition{Topic: b.topic.name, ID: int(b.Partition)}))
	}
	if err == nil {
		rp.BaseOffset = out.BaseOffset
		if out.Stamped {
			rp.LogAppendTime = out.Timestamp.UnixMilli()
		}
	}
	if x.body == nil {
		x.c.releaseBatch(b.Records, err == nil)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.r.Topics[b.topic.index].Partitions[b.index] = rp
	x.failed = x.failed || err != nil
	x.completeOne()
}

// completeOne decrements the pending count and sends the response when it reaches zero. x.mu must be held.
func (x *produceRequest) completeOne() {
	x.pending--
	if x.pending > 0 {
		return
	}
	if !x.failed { // recycle the request buffer only on success; after a failure the log may still reference it
		defer x.c.f.cfg.Memory.Reuse(x.body)
	}
	if x.q.Acks == 0 { // acks=0 has no response
		x.reply(nil, checkAcksZero(x.r))
		return
	}
	x.r.SetVersion(x.q.Version)
	x.c.addProduceHints(x.q.Version, x.r)
	x.reply(x.r, nil)
}

// acksZeroError reports a failed produce with acks=0. There is no response, so the broker closes the connection, which
// makes the client refresh its metadata.
type acksZeroError struct{ code int16 }

func (e *acksZeroError) Error() string {
	return "kafka: produce with acks=0 failed: " + kerr.ErrorForCode(e.code).Error()
}

// checkAcksZero returns an *acksZeroError if any batch failed.
func checkAcksZero(r *kmsg.ProduceResponse) error {
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				return &acksZeroError{p.ErrorCode}
			}
		}
	}
	return nil
}

// logStart returns a partition's log start offset, or -1 if this broker does not know it.
func (c *conn) logStart(p service.Partition) int64 {
	state, err := c.f.svc.PartitionState(p)
	if err != nil {
		return -1
	}
	return state.LogStartOffset
}
