package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// handleFindCoordinator serves FindCoordinator for groups and, from v1, transactional IDs (KIP-98). v4 batches keys (KIP-699).
func (c *conn) handleFindCoordinator(q *kmsg.FindCoordinatorRequest) *kmsg.FindCoordinatorResponse {
	r := q.ResponseKind().(*kmsg.FindCoordinatorResponse)
	find := func(key string) kmsg.FindCoordinatorResponseCoordinator {
		o := kmsg.NewFindCoordinatorResponseCoordinator()
		o.Key, o.NodeID, o.Port = key, -1, -1
		kind, lookUp := metadata.GroupResource, c.f.svc.Coordinator().FindClassic
		switch q.CoordinatorType {
		case 0:
		case 1:
			kind, lookUp = metadata.TransactionResource, c.f.svc.Coordinator().FindTransaction
		default:
			o.ErrorCode, o.ErrorMessage = kerr.InvalidRequest.Code, new("unsupported coordinator type; use 0 (group) or 1 (transaction)")
			return o
		}
		if o.ErrorCode = c.authorize(metadata.Describe, kind, key); o.ErrorCode != 0 {
			return o
		}
		id, err := awaitErr(func(done func(replica.BrokerID, error)) { lookUp(key, done) })
		if err != nil {
			// The lookup fails with NOT_COORDINATOR until the coordinator's internal topic exists. Clients expect
			// COORDINATOR_NOT_AVAILABLE in that case.
			if o.ErrorCode = coordinatorErrorCode(err); o.ErrorCode == kerr.NotCoordinator.Code {
				o.ErrorCode = kerr.CoordinatorNotAvailable.Code
			}
			o.ErrorMessage = errorMessage(err)
			return o
		}
		host, port, ok := c.endpoint(id)
		if !ok {
			o.ErrorCode = kerr.CoordinatorNotAvailable.Code
			return o
		}
		o.NodeID, o.Host, o.Port = int32(id), host, port
		return o
	}
	if q.Version >= 4 {
		for _, key := range q.CoordinatorKeys {
			r.Coordinators = append(r.Coordinators, find(key))
		}
		return r
	}
	o := find(q.CoordinatorKey)
	r.ErrorCode, r.ErrorMessage, r.NodeID, r.Host, r.Port = o.ErrorCode, o.ErrorMessage, o.NodeID, o.Host, o.Port
	return r
}
