package coordinator

import (
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/schedule"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
)

// To complete a transaction, the transaction coordinator sends a commit or abort marker to every participating
// partition leader and group coordinator. It retries until all have stored the marker. A producer's transactions are
// numbered, and each marker carries that number, so a recipient can ignore a late or duplicate marker.
//
// Markers are stored with coordinator epoch 0, which Logbook does not use. Apache Kafka, which may serve the log later,
// cannot end a producer's transaction if that producer's last marker has a higher epoch than its own coordinator.

// markerRetry is the backoff before a marker is resent.
const markerRetry = 50 * time.Millisecond

// sendMarkers delivers a marker to every participant and then completes the transaction.
func (x *txnEntry) sendMarkers() {
	t := x.current
	left := schedule.NewLatch(len(t.Partitions) + len(t.Groups) + 1)
	stored := func() {
		left.CountDown(func() {
			x.enqueue(queuedOp{fail: func(error) {}, run: func() {
				if x.current.Number == t.Number {
					x.transition(x.current.Finish(x.sh.s.now()), func(error) {})
				}
			}})
		})
	}
	end := TransactionEnd{Producer: t.Producer, Number: t.Number, Commit: t.State == transaction.PrepareCommit}
	for _, p := range t.Partitions {
		end.Partition = &p
		(&markerDelivery{x, end, stored}).send()
	}
	end.Partition = nil
	for _, name := range t.Groups {
		end.Group = name
		(&markerDelivery{x, end, stored}).send()
	}
	x.sh.loop.Do(stored)
}

// markerDelivery sends a marker to one partition leader or group coordinator, retrying until it is stored.
type markerDelivery struct {
	x        *txnEntry
	end      TransactionEnd
	onStored func() // called on the coordinator's event loop once the marker is stored
}

func (d *markerDelivery) send() {
	s := d.x.sh.s
	request := func(id uint64) Message { d.end.ID = id; return d.end }
	answer := func(r Message, err error) {
		if a, ok := r.(TransactionEnded); ok {
			err = fault.From(a.Code, a.Err)
		}
		d.onResponse(err)
	}
	if d.end.Partition == nil {
		s.callCoordinator(d.end.Group, func() { s.writeMarker(d.end, d.onResponse) }, request, answer)
		return
	}
	a, ok := s.host.Image().Assignment(*d.end.Partition)
	d.end.LeaderEpoch = a.LeaderEpoch
	switch {
	case !ok:
		d.onResponse(s.host.Image().Check(*d.end.Partition))
	case a.Leader == replica.None:
		d.onResponse(fault.Unavailable("%s has no leader at the moment", *d.end.Partition))
	case a.Leader == s.cfg.ID:
		s.writeMarker(d.end, d.onResponse)
	default:
		s.host.Call(s.cfg.WriteTimeout, a.Leader, request, answer)
	}
}

// onResponse handles the result of one attempt to deliver a transaction marker.
func (d *markerDelivery) onResponse(err error) {
	sh, s := d.x.sh, d.x.sh.s
	sh.loop.Do(func() {
		if sh.closeErr != nil {
			return // this coordinator has been unloaded; the next one will resend the marker
		}
		switch code, _ := s.encodeError(err); code {
		case "":
			d.onStored()
		case failure.UnknownTopic, failure.UnknownPartition, failure.Fenced, failure.BadRequest:
			s.logger.Info("skipping a transaction marker: the partition or the group no longer exists",
				"transactional id", d.x.id, "partition", d.end.Partition, "error", err)
			d.onStored()
		default:
			s.after(markerRetry, d.retry)
		}
	})
}

func (d *markerDelivery) retry() {
	d.x.sh.loop.Do(func() {
		if d.x.sh.closeErr == nil && !d.x.sh.s.host.Closed() {
			d.send()
		}
	})
}

// writeMarker applies a marker to a partition that this broker leads or a group that it coordinates.
func (s *Coordinator) writeMarker(m TransactionEnd, done func(error)) {
	if m.Partition == nil {
		s.applyGroupMarker(m, done)
		return
	}

	// Logbook's markers always have coordinator epoch 0.
	s.host.EndInPartition(*m.Partition, node.End{
		Marker: record.Marker{ProducerID: m.Producer.ID, ProducerEpoch: m.Producer.Epoch, Commit: m.Commit},
		Number: m.Number, LeaderEpoch: m.LeaderEpoch,
	}, done)
}
