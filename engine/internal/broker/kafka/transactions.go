package kafka

import (
	"cmp"
	"errors"
	"iter"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/commitlog"
	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/service"
)

// These are the first request versions that use transaction.version 2 (KIP-890). In that protocol, a write implicitly
// adds its partition or group to the transaction, and EndTxn returns a new producer epoch. Earlier versions follow
// KIP-98.
const (
	produceTxnV2      = 12
	offsetCommitTxnV2 = 5
	endTxnV2          = 5
)

var errNoTransactionalID = &failure.Error{Code: failure.BadRequest, Message: "kafka: a transactional batch requires a transactional ID in the request"}

func (c *conn) authorizeTransactionalID(op metadata.Operation, id string) int16 {
	if id == "" {
		return kerr.InvalidRequest.Code
	}
	return c.authorize(op, metadata.TransactionResource, id)
}

// txnErrorCode returns the Kafka error code for a request to a transaction coordinator. Versions before fencedSince get
// INVALID_PRODUCER_EPOCH instead of PRODUCER_FENCED (KIP-588).
func txnErrorCode(err error, fencedSince, version int16) int16 {
	if errors.Is(err, transaction.ErrBusy) {
		return kerr.ConcurrentTransactions.Code
	}
	n := coordinatorErrorCode(err)
	if n == kerr.ProducerFenced.Code && version < fencedSince {
		return kerr.InvalidProducerEpoch.Code
	}
	return n
}

// initTransactionalProducer answers InitProducerId for a producer with a transactional id.
func (c *conn) initTransactionalProducer(q *kmsg.InitProducerIDRequest, r *kmsg.InitProducerIDResponse) {
	if r.ErrorCode = c.authorizeTransactionalID(metadata.Write, *q.TransactionalID); r.ErrorCode != 0 {
		return
	}
	known := transaction.Nobody
	if q.Version >= 3 && q.ProducerID >= 0 {
		known = transaction.Producer{ID: q.ProducerID, Epoch: q.ProducerEpoch}
	}
	p, err := awaitErr(func(done func(transaction.Producer, error)) {
		c.f.svc.Coordinator().BeginProducer(*q.TransactionalID, known, time.Duration(q.TransactionTimeoutMillis)*time.Millisecond, done)
	})
	if r.ErrorCode = txnErrorCode(err, 4, q.Version); r.ErrorCode == 0 {
		r.ProducerID, r.ProducerEpoch = p.ID, p.Epoch
	}
}

// joinTransaction blocks until the coordinator confirms that the partition is part of the batch's transaction. The
// coordinator is asked only once per transaction and partition. Blocking the connection keeps the producer's batches
// in order.
func (c *conn) joinTransaction(q *kmsg.ProduceRequest, batch *commitlog.Batch, p service.Partition) error {
	id := q.TransactionID
	b, _ := batch.Producer()
	if !b.Transactional {
		return nil
	}
	if id == nil {
		return errNoTransactionalID
	}
	err := await(func(done func(error)) {
		if q.Version >= produceTxnV2 {
			c.f.svc.Coordinator().EnlistPartition(*id, transaction.Producer{ID: b.ID, Epoch: b.Epoch}, p, c.writablePartitions(q), done)
		} else {
			c.f.svc.Coordinator().JoinTransaction(*id, b, p, done)
		}
	})
	if errors.Is(err, transaction.ErrFenced) { // Produce reports fencing as INVALID_PRODUCER_EPOCH
		return &node.ProducerFencedError{Partition: p, ProducerID: b.ID, Epoch: b.Epoch, Known: b.Epoch + 1}
	}
	e, ok := errors.AsType[*failure.Error](err)
	if errors.Is(err, transaction.ErrBusy) || ok && e.Code == failure.NotCoordinator {
		return errTxnUnverified
	}
	moved, _ := errors.AsType[*node.NotLeaderError](err)
	if ok && e.Code == failure.Unavailable && (moved == nil || moved.Partition != p) {
		return errTxnUnverified
	}
	return err
}

// writablePartitions iterates over the partitions of a request that the client may write to.
func (c *conn) writablePartitions(q *kmsg.ProduceRequest) iter.Seq[service.Partition] {
	return func(yield func(service.Partition) bool) {
		for _, t := range q.Topics {
			if c.checkProduce(q, t.Topic) != nil {
				continue
			}
			for _, p := range t.Partitions {
				if !yield(service.Partition{Topic: t.Topic, ID: int(p.Partition)}) {
					return
				}
			}
		}
	}
}

// errTxnUnverified means that the coordinator cannot verify a batch right now. It maps to NOT_ENOUGH_REPLICAS, which producers retry.
var errTxnUnverified = &failure.Error{Code: failure.NotEnough, Message: "kafka: the transaction coordinator is temporarily unavailable; retry the batch"}

// handleAddPartitionsToTxn serves AddPartitionsToTxn (KIP-98). v4 and later are only for use between Kafka brokers.
func (c *conn) handleAddPartitionsToTxn(q *kmsg.AddPartitionsToTxnRequest) *kmsg.AddPartitionsToTxnResponse {
	r := q.ResponseKind().(*kmsg.AddPartitionsToTxnResponse)
	refused := c.authorizeTransactionalID(metadata.Write, q.TransactionalID)
	var ps []service.Partition
	failed, unknown := false, c.unknownPartitionCode()
	for _, t := range q.Topics {
		rt := kmsg.NewAddPartitionsToTxnResponseTopic()
		rt.Topic = t.Topic
		forbidden := cmp.Or(refused, c.authorizeTopic(metadata.Write, t.Topic))
		for _, id := range t.Partitions {
			rp := kmsg.NewAddPartitionsToTxnResponseTopicPartition()
			rp.Partition = id
			p := service.Partition{Topic: t.Topic, ID: int(id)}
			rp.ErrorCode = forbidden
			if forbidden == 0 && (c.f.svc.Image().Check(p) != nil || service.IsInternal(t.Topic)) {
				rp.ErrorCode = unknown
			}
			failed = failed || rp.ErrorCode != 0
			ps = append(ps, p)
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
	}
	// Partitions are added all or nothing. If any partition is invalid, the valid ones get OPERATION_NOT_ATTEMPTED.
	code := kerr.OperationNotAttempted.Code
	if !failed {
		err := await(func(done func(error)) {
			c.f.svc.Coordinator().AddToTransactionVia(coordinator.Origin{Connection: c.id}, q.TransactionalID,
				transaction.Producer{ID: q.ProducerID, Epoch: q.ProducerEpoch}, ps, nil, done)
		})
		code = txnErrorCode(err, 2, q.Version)
	}
	for i := range r.Topics {
		for k := range r.Topics[i].Partitions {
			if p := &r.Topics[i].Partitions[k]; p.ErrorCode == 0 {
				p.ErrorCode = code
			}
		}
	}
	return r
}

// handleAddOffsetsToTxn serves AddOffsetsToTxn (KIP-98).
func (c *conn) handleAddOffsetsToTxn(q *kmsg.AddOffsetsToTxnRequest) *kmsg.AddOffsetsToTxnResponse {
	r := q.ResponseKind().(*kmsg.AddOffsetsToTxnResponse)
	if r.ErrorCode = cmp.Or(c.authorizeTransactionalID(metadata.Write, q.TransactionalID), c.authorizeGroup(metadata.Read, q.Group)); r.ErrorCode != 0 {
		return r
	}
	via, p := coordinator.Origin{Connection: c.id}, transaction.Producer{ID: q.ProducerID, Epoch: q.ProducerEpoch}
	err := await(func(done func(error)) {
		c.f.svc.Coordinator().AddToTransactionVia(via, q.TransactionalID, p, nil, []string{q.Group}, done)
	})
	r.ErrorCode = txnErrorCode(err, 2, q.Version)
	return r
}

// handleEndTxn serves EndTxn (KIP-98). v5 also bumps the producer epoch (KIP-890).
func (c *conn) handleEndTxn(req kmsg.Request) (kmsg.Response, error) {
	q := req.(*kmsg.EndTxnRequest)
	r := q.ResponseKind().(*kmsg.EndTxnResponse)
	if r.ErrorCode = c.authorizeTransactionalID(metadata.Write, q.TransactionalID); r.ErrorCode != 0 {
		return r, nil
	}

	p := transaction.Producer{ID: q.ProducerID, Epoch: q.ProducerEpoch}
	if q.Version >= endTxnV2 {
		next, err := awaitErr(func(done func(transaction.Producer, error)) {
			c.f.svc.Coordinator().EndTransactionAndBump(q.TransactionalID, p, q.Commit, done)
		})
		r.ErrorCode, r.ProducerID, r.ProducerEpoch = txnErrorCode(err, 2, q.Version), next.ID, next.Epoch
		return r, nil
	}

	via := coordinator.Origin{Connection: c.id, NoRetry: c.has(endsOnce, q.Version)}
	err := await(func(done func(error)) {
		c.f.svc.Coordinator().EndTransactionVia(via, q.TransactionalID, p, q.Commit, done)
	})
	if errors.Is(err, coordinator.ErrLateEnd) {
		return nil, protocolErrorf("kafka: %w", err)
	}
	r.ErrorCode = txnErrorCode(err, 2, q.Version)
	if err == nil && !q.Commit && c.has(renewsEpochOnAbort, q.Version) {
		// The new epoch fences the late batches of the aborted transaction.
		r.ErrorCode = kerr.UnknownProducerID.Code
	}
	return r, nil
}

// handleTxnOffsetCommit serves TxnOffsetCommit (KIP-98). v3 validates the member and generation (KIP-447), and v5 adds
// the group to the transaction implicitly (KIP-890).
func (c *conn) handleTxnOffsetCommit(q *kmsg.TxnOffsetCommitRequest) *kmsg.TxnOffsetCommitResponse {
	r := q.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
	refused := cmp.Or(c.authorizeTransactionalID(metadata.Write, q.TransactionalID), c.authorizeGroup(metadata.Read, q.Group))
	offsets := map[service.Partition]coordinator.OffsetAndMetadata{}
	for _, t := range q.Topics {
		rt := kmsg.NewTxnOffsetCommitResponseTopic()
		rt.Topic, rt.TopicID = t.Topic, t.TopicID
		name, forbidden := c.commitTopic(t.Topic, t.TopicID, q.Version >= txnOffsetCommitByID, refused)
		for _, p := range t.Partitions {
			rp := kmsg.NewTxnOffsetCommitResponseTopicPartition()
			rp.Partition = p.Partition
			of := service.Partition{Topic: name, ID: int(p.Partition)}
			epoch := int32(-1)
			if q.Version >= 2 {
				epoch = p.LeaderEpoch
			}
			note := coordinator.OffsetMetadata{LeaderEpoch: epoch, Metadata: orEmpty(p.Metadata)}
			at := coordinator.OffsetAndMetadata{Offset: p.Offset, Note: note, TopicID: t.TopicID}
			rp.ErrorCode = c.addOffset(offsets, of, at, q.MemberID, forbidden)
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
	}
	if refused != 0 {
		return r
	}
	who := group.ClassicRequest{Member: q.MemberID, Instance: orEmpty(q.InstanceID), Generation: q.Generation}
	if q.Version < 3 {
		who.Generation = -1
	}
	var err error
	producer := transaction.Producer{ID: q.ProducerID, Epoch: q.ProducerEpoch}
	if q.Version >= offsetCommitTxnV2 {
		err = await(func(done func(error)) { c.f.svc.Coordinator().EnlistGroup(q.TransactionalID, producer, q.Group, done) })
	}
	if err == nil {
		err = await(func(done func(error)) {
			c.f.svc.Coordinator().CommitInTransaction(q.Group, q.TransactionalID, producer, who, offsets, done)
		})
	}
	for i := range r.Topics {
		for k := range r.Topics[i].Partitions {
			if p := &r.Topics[i].Partitions[k]; p.ErrorCode == 0 {
				p.ErrorCode = txnCommitErrorCode(coordinatorErrorCode(err), q.Version)
			}
		}
	}
	return r
}

// txnCommitErrorCode maps an error to the one that a group coordinator reports for a transactional
// commit. Before version 6 (KIP-1319), a stale member epoch is ILLEGAL_GENERATION, after which the
// Java producer can abort; it then takes STALE_MEMBER_EPOCH for fatal.
func txnCommitErrorCode(n, version int16) int16 {
	switch {
	case n == kerr.ProducerFenced.Code:
		return kerr.InvalidProducerEpoch.Code
	case n == kerr.StaleMemberEpoch.Code && version < txnOffsetCommitByID:
		return kerr.IllegalGeneration.Code
	}
	return n
}

// unixMillis returns t in Unix milliseconds, or -1 for the zero time.
func unixMillis(t time.Time) int64 {
	if t.IsZero() {
		return -1
	}
	return t.UnixMilli()
}

// handleDescribeTransactions serves DescribeTransactions (KIP-664).
func (c *conn) handleDescribeTransactions(q *kmsg.DescribeTransactionsRequest) *kmsg.DescribeTransactionsResponse {
	r := q.ResponseKind().(*kmsg.DescribeTransactionsResponse)
	for _, id := range q.TransactionalIDs {
		x := kmsg.NewDescribeTransactionsResponseTransactionState()
		x.TransactionalID = id
		if x.ErrorCode = c.authorizeTransactionalID(metadata.Describe, id); x.ErrorCode == 0 {
			t, err := awaitErr(func(done func(transaction.Transaction, error)) { c.f.svc.Coordinator().DescribeTransaction(id, done) })
			x.ErrorCode = txnErrorCode(err, 0, q.Version)
			if err == nil {
				x.State, x.TimeoutMillis, x.ProducerID, x.ProducerEpoch = string(t.State), int32(t.Timeout.Milliseconds()), t.Producer.ID, t.Producer.Epoch
				x.StartTimestamp = unixMillis(t.Began) // start time of the open transaction, or of the last completed one
			}
			for _, p := range t.Partitions {
				if n := len(x.Topics); n == 0 || x.Topics[n-1].Topic != p.Topic {
					xt := kmsg.NewDescribeTransactionsResponseTransactionStateTopic()
					xt.Topic = p.Topic
					x.Topics = append(x.Topics, xt)
				}
				xt := &x.Topics[len(x.Topics)-1]
				xt.Partitions = append(xt.Partitions, int32(p.ID))
			}
		}
		r.TransactionStates = append(r.TransactionStates, x)
	}
	return r
}

// transactionStates are the valid state filters of ListTransactions.
var transactionStates = []transaction.State{
	transaction.Empty, transaction.Ongoing, transaction.PrepareCommit, transaction.PrepareAbort, transaction.CompleteCommit, transaction.CompleteAbort,
}

// handleListTransactions serves ListTransactions (KIP-664). v1 filters by duration (KIP-994) and v2 by ID pattern (KIP-1152).
func (c *conn) handleListTransactions(q *kmsg.ListTransactionsRequest) *kmsg.ListTransactionsResponse {
	r := q.ResponseKind().(*kmsg.ListTransactionsResponse)
	named, err := regexp.Compile("^(?:" + orEmpty(q.TransactionalIDPattern) + ")$")
	if err != nil {
		r.ErrorCode = kerr.InvalidRegularExpression.Code
		return r
	}
	for _, s := range q.StateFilters {
		if !slices.ContainsFunc(transactionStates, func(known transaction.State) bool { return strings.EqualFold(s, string(known)) }) {
			r.UnknownStateFilters = append(r.UnknownStateFilters, s)
		}
	}
	all, err := awaitErr(c.f.svc.Coordinator().Transactions)
	if r.ErrorCode = listErrorCode(err); r.ErrorCode != 0 {
		return r
	}
	for _, id := range slices.Sorted(maps.Keys(all)) {
		t := all[id]
		asked := func(s string) bool { return strings.EqualFold(s, string(t.State)) }
		switch {
		case !c.isAllowed(metadata.Describe, metadata.TransactionResource, id),
			len(q.StateFilters) > 0 && !slices.ContainsFunc(q.StateFilters, asked),
			len(q.ProducerIDFilters) > 0 && !slices.Contains(q.ProducerIDFilters, t.Producer.ID),
			q.Version >= 1 && q.DurationFilterMillis >= 0 && (t.State != transaction.Ongoing || c.f.svc.Now().Sub(t.Began).Milliseconds() < q.DurationFilterMillis),
			orEmpty(q.TransactionalIDPattern) != "" && !named.MatchString(id):
			continue
		}
		x := kmsg.NewListTransactionsResponseTransactionState()
		x.TransactionalID, x.ProducerID, x.TransactionState = id, t.Producer.ID, string(t.State)
		r.TransactionStates = append(r.TransactionStates, x)
	}
	return r
}

// handleWriteTxnMarkers serves WriteTxnMarkers, which bypasses the coordinator. Admin tools use it to abort a hanging
// transaction (KIP-664).
func (c *conn) handleWriteTxnMarkers(q *kmsg.WriteTxnMarkersRequest) *kmsg.WriteTxnMarkersResponse {
	r := q.ResponseKind().(*kmsg.WriteTxnMarkersResponse)
	var refused int16
	if !c.isAllowedOnCluster(metadata.Alter) {
		refused = c.authorizeCluster(metadata.ClusterAction)
	}
	for _, m := range q.Markers {
		rm := kmsg.NewWriteTxnMarkersResponseMarker()
		rm.ProducerID = m.ProducerID
		for _, t := range m.Topics {
			rt := kmsg.NewWriteTxnMarkersResponseMarkerTopic()
			rt.Topic = t.Topic
			for _, id := range t.Partitions {
				rp := kmsg.NewWriteTxnMarkersResponseMarkerTopicPartition()
				rp.Partition = id
				rp.ErrorCode = refused
				if refused == 0 {
					end := node.End{
						LeaderEpoch: node.AnyEpoch,
						Marker:      record.Marker{ProducerID: m.ProducerID, ProducerEpoch: m.ProducerEpoch, Commit: m.Committed, CoordinatorEpoch: m.CoordinatorEpoch},
					}
					rp.ErrorCode = errorCode(c.runAdmin("write_marker", details{"topic": t.Topic, "partition": id, "marker": end.Marker}, func(done func(error)) {
						c.f.svc.EndInPartition(service.Partition{Topic: t.Topic, ID: int(id)}, end, done)
					}))
				}
				rt.Partitions = append(rt.Partitions, rp)
			}
			rm.Topics = append(rm.Topics, rt)
		}
		r.Markers = append(r.Markers, rm)
	}
	return r
}
