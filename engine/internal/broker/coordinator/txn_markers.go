package coordinator

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"logbook/engine/failure"
	"logbook/engine/group"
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
	s.host.EndInPartition(*m.Partition, node.End{
		Marker: record.Marker{ProducerID: m.Producer.ID, ProducerEpoch: m.Producer.Epoch, Commit: m.Commit},
		Number: m.Number, LeaderEpoch: m.LeaderEpoch,
	}, done)
}

// callCoordinator sends a request to the coordinator of a group or transactional ID. If that is this broker, it calls
// handleLocally instead.
func (s *Coordinator) callCoordinator(name string, handleLocally func(), request func(id uint64) Message, answer func(Message, error)) {
	a, ok := s.host.Image().Assignment(s.groupPartition(name))
	switch {
	case !ok || a.Leader == replica.None:
		answer(nil, fault.Unavailable("%q has no coordinator at the moment", name))
	case a.Leader == s.cfg.ID:
		handleLocally()
	default:
		s.host.Call(s.cfg.WriteTimeout, a.Leader, request, answer)
	}
}

// groupProducer is a map key that pairs a consumer group with a transactional producer that commits its offsets.
type groupProducer struct {
	group string
	id    int64
}

// markCompleted records that a group has received a transaction's commit or abort marker. It returns false for a
// duplicate or stale marker.
func (sh *shard) markCompleted(g groupProducer, number int64) bool {
	if number <= sh.completed[g] {
		return false
	}
	if len(sh.completed) >= maxTransactional {
		clear(sh.completed) // limit memory use; an entry is needed only briefly, to reject delayed messages
	}
	sh.completed[g] = number
	return true
}

// CommitInTransaction stores offsets that take effect when the producer's transaction commits, as TxnOffsetCommit
// does.
//
// It can fail like an ordinary offset commit (CommitClassic). It also fails if the group is not part of the producer's
// open transaction (see transaction.Transaction.CoversGroup).
func (s *Coordinator) CommitInTransaction(name, id string, p Producer, q group.ClassicRequest, offsets map[Partition]NotedOffset, done func(error)) {
	s.commitInTransaction(name, id, p, q, offsets, nil, done)
}

func (s *Coordinator) commitInTransaction(
	name, id string, p Producer, q group.ClassicRequest,
	offsets map[Partition]NotedOffset, epochs map[Partition]int32, done func(error),
) {
	s.shards.withGroupShard(name, func(sh *shard, err error) {
		if err != nil {
			done(err)
			return
		}
		s.verifyParticipant(TransactionCheck{Transactional: id, Producer: p, Group: name}, func(number int64, err error) {
			if err != nil {
				done(s.host.Fail(err))
				return
			}
			sh.loop.Do(func() {
				if sh.closeErr != nil {
					done(sh.closeErr) // do not retry after a coordinator change: the transaction may have ended in the meantime
					return
				}
				h, err := sh.admitGroup(name)
				if err != nil {
					done(err)
					return
				}
				h.enqueue(queuedOp{fail: done, run: func() {
					h.validateTxnCommit(q, offsets, func(err error) {
						if err == nil && number <= sh.completed[groupProducer{name, p.ID}] {
							err = transaction.ErrState
						}
						if err == nil {
							err = s.checkEpochs(epochs)
						}
						if err != nil || len(offsets) == 0 {
							done(s.host.Fail(err))
							return
						}
						h.storePending(p.ID, offsets, done)
					})
				}})
				sh.removeIfUnused(h)
			})
		})
	})
}

// CommitPositions is like CommitInTransaction, for clients of Logbook's own protocol, whose offsets have no metadata. A
// consumer that is not a group member passes an empty member ID. epochs is as in group.Request.
func (s *Coordinator) CommitPositions(
	name, id string, p Producer, by group.ClassicRequest,
	offsets map[Partition]int64, epochs map[Partition]int32, done func(error),
) {
	if by.Member == "" {
		by.Generation = -1
	}
	noted := map[Partition]NotedOffset{}
	for p, offset := range offsets {
		noted[p] = NotedOffset{Offset: offset, Note: noMetadata}
	}
	s.commitInTransaction(name, id, p, by, noted, epochs, done)
}

// validateTxnCommit checks the sender's membership and generation for a transactional offset commit.
func (h *hostedGroup) validateTxnCommit(q group.ClassicRequest, offsets map[Partition]NotedOffset, done func(error)) {
	anonymous := q.Member == "" && q.Instance == "" && q.Generation < 0
	switch {
	case len(h.nativeMembers()) > 0 && anonymous:
		done(ErrOtherProtocol)
	case len(h.nativeMembers()) > 0:
		// The group uses Logbook's native protocol rather than Kafka's. To validate the member, pass a commit request to the
		// group's state machine, but do not store the offsets.
		r := group.Request{Kind: group.Commit, Member: q.Member, Instance: q.Instance, Generation: q.Generation, Offsets: map[Partition]int64{}}
		for p, o := range offsets {
			r.Offsets[p] = o.Offset
		}
		h.nextID++
		r.ID = h.nextID
		h.replies[r.ID] = func(r group.Reply) { done(r.Err) }
		out := h.machine.Step(h.sh.s.now(), r)
		out.Commits = nil
		h.applyOutput(out)
	case anonymous: // producers that predate KIP-447 send no member ID or generation, so there is nothing to validate
		done(nil)
	default:
		done(h.checkMayCommit(q, slices.Collect(maps.Keys(offsets))))
	}
}

// maxPending is the maximum encoded size, in bytes, of the pending offsets that one transaction holds for a group.
const maxPending = 8 << 20

// storePending adds offsets to the producer's pending transactional commit.
func (h *hostedGroup) storePending(producer int64, offsets map[Partition]NotedOffset, done func(error)) {
	all := map[Partition]committedOffset{}
	maps.Copy(all, h.pending[producer])
	for p, o := range offsets {
		all[p] = h.sh.s.newCommit(p, o)
	}
	r := pendingRecord(h.name, producer, all)
	if len(r.Value) > maxPending {
		done(&failure.Error{
			Code:    failure.TooLarge,
			Message: fmt.Sprintf("the transaction's offsets and metadata for group %q take %d bytes; the limit is %d", h.name, len(r.Value), maxPending),
		})
		return
	}
	h.pending[producer] = all // update memory before the log, so that a state snapshot taken during the write has these offsets
	h.writeRecords([]record.Record{r}, done)
}

// supersedePending keeps open transactions from overwriting a newer, non-transactional offset commit. It marks their
// pending offsets for the same partitions as superseded, and returns the log records that persist this change.
func (h *hostedGroup) supersedePending(by map[Partition]committedOffset) (records []record.Record) {
	for _, producer := range slices.Sorted(maps.Keys(h.pending)) {
		all, changed := maps.Clone(h.pending[producer]), false
		for p, at := range all {
			if _, later := by[p]; later && !at.superseded {
				at.superseded, changed = true, true
				all[p] = at
			}
		}
		if changed {
			h.pending[producer] = all // update memory before the log, so that a state snapshot taken during the write has this change
			records = append(records, pendingRecord(h.name, producer, all))
		}
	}
	return records
}

// writeRecords appends a group's records to __groups. On success, it marks the group as stored.
func (h *hostedGroup) writeRecords(records []record.Record, done func(error)) {
	h.persist(records, func(err error) {
		h.stored = h.stored || err == nil
		done(err)
	})
}

// applyGroupMarker commits or discards a transaction's pending offsets.
func (s *Coordinator) applyGroupMarker(m TransactionEnd, done func(error)) {
	s.shards.withGroupShard(m.Group, func(sh *shard, err error) {
		if err != nil {
			done(err)
			return
		}
		h := sh.groups[m.Group]
		if h == nil {
			sh.markCompleted(groupProducer{m.Group, m.Producer.ID}, m.Number)
			done(nil)
			return
		}
		h.enqueue(queuedOp{fail: done, run: func() {
			fresh := sh.markCompleted(groupProducer{m.Group, m.Producer.ID}, m.Number)
			offsets := h.pending[m.Producer.ID]
			if !fresh || offsets == nil {
				done(nil)
				return
			}
			records := []record.Record{pendingRecord(m.Group, m.Producer.ID, nil)}
			delete(h.pending, m.Producer.ID)
			if m.Commit {
				image := s.host.Image()
				for _, p := range slices.SortedFunc(maps.Keys(offsets), Partition.Compare) {
					if at := offsets[p]; at.topicExists(image, p) && !at.superseded {
						at.commitTime = s.now()
						records = append(records, offsetRecord(h.name, p, at))
						h.committed[p] = at
					}
				}
			}
			h.writeRecords(records, done)
		}})
	})
}

// CommittedForGood passes a group's committed offsets to done, and reports which of them may still change. An offset
// is unstable (KIP-447) if an open transaction has a pending commit for the same partition.
//
// Errors: NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) CommittedForGood(name string, done func(offsets map[Partition]NotedOffset, unstable map[Partition]bool, err error)) {
	s.shards.withOffsetsShard(name, func(sh *shard, err error) {
		if err != nil {
			done(nil, nil, err)
			return
		}
		unstable := map[Partition]bool{}
		// Read the pending offsets before the committed ones. In the opposite order, a transaction could commit between the
		// two reads, and an outdated offset would be reported as stable.
		if h := sh.groups[name]; h != nil {
			for _, offsets := range h.pending {
				for p := range offsets {
					unstable[p] = true
				}
			}
		}
		s.CommittedNotes(name, func(offsets map[Partition]NotedOffset, err error) { done(offsets, unstable, err) })
	})
}

// Decided fetches a group's committed offsets and requires them to be stable, like OffsetFetch with RequireStable.
//
// It fails with the code Undecided if an open transaction has a pending commit for one of the listed partitions. An
// empty list means all partitions. Other errors: NotCoordinator, BadRequest, Unavailable.
func (s *Coordinator) Decided(name string, partitions []Partition, done func(map[Partition]int64, error)) {
	s.CommittedForGood(name, func(noted map[Partition]NotedOffset, unstable map[Partition]bool, err error) {
		for p := range unstable {
			if len(partitions) == 0 || slices.Contains(partitions, p) {
				err = cmp.Or[error](err, &failure.Error{
					Code: failure.Undecided, Message: fmt.Sprintf("the offset of %s in group %q is pending in an open transaction; try again when it has completed", p, name),
				})
			}
		}
		offsets := map[Partition]int64{}
		for p, o := range noted {
			offsets[p] = o.Offset
		}
		done(offsets, s.host.Fail(err))
	})
}

// pendingOffset is an offset that a producer commits in a transaction.
type pendingOffset struct {
	Partition Partition `json:"of"`
	storedOffset
	Overruled bool `json:"overruled,omitempty"`
}

// pendingRecord encodes a transaction's pending offsets. A nil map yields a tombstone.
func pendingRecord(name string, producer int64, offsets map[Partition]committedOffset) record.Record {
	key, _ := json.Marshal(recordKey{Group: name, Producer: &producer}) // marshaling this type cannot fail
	if offsets == nil {
		return record.Record{Key: key}
	}
	all := make([]pendingOffset, 0, len(offsets))
	for _, p := range slices.SortedFunc(maps.Keys(offsets), Partition.Compare) {
		all = append(all, pendingOffset{p, offsets[p].toStored(), offsets[p].superseded})
	}
	value, _ := json.Marshal(all)
	return record.Record{Key: key, Value: value}
}

// applyTxnRecord replays a record that holds either a transaction's state or its pending offset commits.
func (s storedState) applyTxnRecord(e recordKey, value []byte) error {
	if e.Producer != nil {
		pending := s.ensureGroup(e.Group).pending
		delete(pending, *e.Producer)
		if value == nil {
			return nil
		}
		var all []pendingOffset
		if err := json.Unmarshal(value, &all); err != nil {
			return err
		}
		offsets := map[Partition]committedOffset{}
		for _, o := range all {
			at := o.toCommitted()
			at.superseded = o.Overruled
			offsets[o.Partition] = at
		}
		pending[*e.Producer] = offsets
		return nil
	}
	delete(s.producers, e.Transactional)
	if value == nil {
		return nil
	}
	var t transaction.Transaction
	if err := json.Unmarshal(value, &t); err != nil {
		return err
	}
	if t.State == "" {
		return errors.New("the transaction state is missing from the transaction record")
	}
	s.producers[e.Transactional] = t
	return nil
}
