package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/metadata"
	"logbook/engine/service"
)

// handleInitProducerID serves InitProducerId (KIP-98). From v3 a producer can pass its current ID and epoch (KIP-360).
func (c *conn) handleInitProducerID(q *kmsg.InitProducerIDRequest) *kmsg.InitProducerIDResponse {
	r := q.ResponseKind().(*kmsg.InitProducerIDResponse)
	r.ProducerID, r.ProducerEpoch = -1, -1
	if q.TransactionalID != nil && *q.TransactionalID == "" || q.Version >= 3 && (q.ProducerID == -1) != (q.ProducerEpoch == -1) {
		r.ErrorCode = kerr.InvalidRequest.Code
		return r
	}
	if q.TransactionalID != nil {
		c.initTransactionalProducer(q, r)
		return r
	}
	// A non-transactional producer always gets a new producer ID, because the broker cannot verify that the client owns
	// the ID in the request.
	id, err := c.f.svc.NewProducerID()
	if err != nil {
		r.ErrorCode = errorCode(err)
		return r
	}
	r.ProducerID, r.ProducerEpoch = id, 0
	return r
}

// handleDescribeProducers serves DescribeProducers (KIP-664).
func (c *conn) handleDescribeProducers(q *kmsg.DescribeProducersRequest) *kmsg.DescribeProducersResponse {
	r := q.ResponseKind().(*kmsg.DescribeProducersResponse)
	for _, t := range q.Topics {
		rt := kmsg.NewDescribeProducersResponseTopic()
		rt.Topic = t.Topic
		for _, p := range t.Partitions {
			rp := kmsg.NewDescribeProducersResponseTopicPartition()
			rp.Partition = p
			if rp.ErrorCode = c.authorizeTopic(metadata.Read, t.Topic); rp.ErrorCode != 0 {
				rt.Partitions = append(rt.Partitions, rp)
				continue
			}
			of := service.Partition{Topic: storedName(t.Topic), ID: int(p)}
			all, err := c.f.svc.Producers(of)
			open := map[int64]int64{}
			if err == nil {
				open, err = c.f.svc.OpenTransactions(of)
			}
			rp.ErrorCode, rp.ErrorMessage = errorCode(err), errorMessage(err)
			for _, b := range all {
				a := kmsg.NewDescribeProducersResponseTopicPartitionActiveProducer()
				a.ProducerID, a.ProducerEpoch, a.LastSequence, a.LastTimestamp, a.CurrentTxnStartOffset = b.ID, int32(b.Epoch), b.Last, unixMillis(b.Written), -1
				if first, ok := open[b.ID]; ok {
					a.CurrentTxnStartOffset = first
				}
				rp.ActiveProducers = append(rp.ActiveProducers, a)
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		r.Topics = append(r.Topics, rt)
	}
	return r
}
