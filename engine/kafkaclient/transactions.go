package kafkaclient

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"logbook/engine/internal/commitguard"
	"logbook/engine/stream"
)

// txnClient returns the client for transactional requests. Its request versions are capped at Kafka 3.7's, so that all
// brokers use the original transaction protocol (KIP-98). Brokers then do not bump the producer epoch after each
// transaction; the producer does that itself by sending InitProducerId.
func (t *transport) txnClient() (*kgo.Client, error) {
	return t.lazyClient(&t.txns, kgo.MaxVersions(kversion.V3_7_0()))
}

// sendTxnRequest sends a transactional request, with retries. errorCodeOf extracts the error code from the response.
func sendTxnRequest[R any](
	ctx context.Context, t *transport, send func(ctx context.Context, c kmsg.Requestor) (R, error), errorCodeOf func(R) int16,
) (R, error) {
	return retry(ctx, t, func(ctx context.Context) (R, error) {
		c, err := t.txnClient()
		if err != nil {
			var none R
			return none, err
		}
		r, err := send(ctx, c)
		if err == nil {
			err = kerr.ErrorForCode(errorCodeOf(r))
		}
		return r, convertError(err)
	})
}

func (t *transport) BeginProducer(ctx context.Context, p stream.ProducerID, timeout time.Duration) (stream.ProducerID, error) {
	q := kmsg.NewPtrInitProducerIDRequest()
	q.TransactionalID, q.TransactionTimeoutMillis, q.ProducerID, q.ProducerEpoch = &p.Transactional, int32(timeout.Milliseconds()), p.ID, p.Epoch
	r, err := sendTxnRequest(ctx, t, q.RequestWith, func(r *kmsg.InitProducerIDResponse) int16 { return r.ErrorCode })
	if err != nil {
		return p, err
	}
	return stream.ProducerID{Transactional: p.Transactional, ID: r.ProducerID, Epoch: r.ProducerEpoch}, nil
}

func (t *transport) AddToTransaction(ctx context.Context, by stream.ProducerID, ps []stream.Partition, group string) error {
	if len(ps) > 0 {
		q := kmsg.NewPtrAddPartitionsToTxnRequest()
		q.TransactionalID, q.ProducerID, q.ProducerEpoch = by.Transactional, by.ID, by.Epoch
		for name, ids := range byTopic(ps) {
			qt := kmsg.NewAddPartitionsToTxnRequestTopic()
			qt.Topic, qt.Partitions = name, ids
			q.Topics = append(q.Topics, qt)
		}
		_, err := sendTxnRequest(ctx, t, q.RequestWith, func(r *kmsg.AddPartitionsToTxnResponse) int16 {
			code := r.ErrorCode
			for _, rt := range r.Topics {
				for _, rp := range rt.Partitions {
					// OPERATION_NOT_ATTEMPTED only means that another partition failed, so keep looking for that partition's error.
					if code == 0 || code == kerr.OperationNotAttempted.Code {
						code = rp.ErrorCode
					}
				}
			}
			return code
		})
		if err != nil {
			return err
		}
	}
	if group == "" {
		return nil
	}
	q := kmsg.NewPtrAddOffsetsToTxnRequest()
	q.TransactionalID, q.ProducerID, q.ProducerEpoch, q.Group = by.Transactional, by.ID, by.Epoch, group
	_, err := sendTxnRequest(ctx, t, q.RequestWith, func(r *kmsg.AddOffsetsToTxnResponse) int16 { return r.ErrorCode })
	return err
}

func (t *transport) ProduceInTransaction(ctx context.Context, by stream.ProducerID, p stream.Partition, batch []byte) error {
	batch = slices.Clone(batch) // copied because the request may outlive this call if ctx is cancelled
	_, err := t.sendBatch(ctx, &by.Transactional, p, batch)
	if errors.Is(err, kerr.DuplicateSequenceNumber) { // an earlier attempt was stored, but its response was lost
		return nil
	}
	return err
}

func (t *transport) CommitInTransaction(
	ctx context.Context, by stream.ProducerID, group string, m stream.Membership, at stream.Positions,
) error {
	if err := commitguard.ForBrokers(t.opt.Brokers).Check(); err != nil {
		return err
	}
	q := kmsg.NewPtrTxnOffsetCommitRequest()
	q.TransactionalID, q.ProducerID, q.ProducerEpoch, q.Group, q.MemberID, q.Generation = by.Transactional, by.ID, by.Epoch, group, m.Member, m.Generation
	if m.Member == "" {
		q.Generation = -1
	}
	if m.Instance != "" {
		q.InstanceID = &m.Instance
	}
	for name, ids := range byTopic(slices.SortedFunc(maps.Keys(at.Offsets), stream.Partition.Compare)) {
		qt := kmsg.NewTxnOffsetCommitRequestTopic()
		qt.Topic = name
		for _, id := range ids {
			qp := kmsg.NewTxnOffsetCommitRequestTopicPartition()
			qp.Partition, qp.Offset, qp.LeaderEpoch = id, at.Offsets[stream.Partition{Topic: name, ID: int(id)}], -1
			qt.Partitions = append(qt.Partitions, qp)
		}
		q.Topics = append(q.Topics, qt)
	}
	_, err := sendTxnRequest(ctx, t, q.RequestWith, func(r *kmsg.TxnOffsetCommitResponse) int16 {
		for _, rt := range r.Topics {
			for _, rp := range rt.Partitions {
				if rp.ErrorCode != 0 {
					return rp.ErrorCode
				}
			}
		}
		return 0
	})
	if err != nil && !isUnknown(err) {
		return err
	}
	// A check before the request could miss a recreation. If this one fails, the abort drops the offsets.
	return cmp.Or(t.checkIdentities(ctx, at), err)
}

func (t *transport) EndTransaction(ctx context.Context, by stream.ProducerID, commit bool) (stream.ProducerID, error) {
	q := kmsg.NewPtrEndTxnRequest()
	q.TransactionalID, q.ProducerID, q.ProducerEpoch, q.Commit = by.Transactional, by.ID, by.Epoch, commit
	_, err := sendTxnRequest(ctx, t, q.RequestWith, func(r *kmsg.EndTxnResponse) int16 { return r.ErrorCode })
	return by, err
}
