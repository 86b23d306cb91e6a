package coordinator

import (
	"fmt"
	"maps"
	"slices"

	"logbook/engine/failure"
	"logbook/engine/group"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/record"
)

// CommitInTransaction stores offsets that take effect when the producer's transaction commits, as TxnOffsetCommit
// does.
//
// It can fail like an ordinary offset commit (CommitClassic). It also fails if the group is not part of the producer's
// open transaction (see transaction.Transaction.CoversGroup).
func (s *Coordinator) CommitInTransaction(name, id string, p Producer, q group.ClassicRequest, offsets map[Partition]OffsetAndMetadata, done func(error)) {
	s.commitInTransaction(name, id, p, q, offsets, nil, done)
}

func (s *Coordinator) commitInTransaction(
	name, id string, p Producer, q group.ClassicRequest,
	offsets map[Partition]OffsetAndMetadata, epochs map[Partition]int32, done func(error),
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
						h.storePending(p.ID, number, offsets, done)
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
	noted := map[Partition]OffsetAndMetadata{}
	for p, offset := range offsets {
		noted[p] = OffsetAndMetadata{Offset: offset, Note: noMetadata}
	}
	s.commitInTransaction(name, id, p, by, noted, epochs, done)
}

// validateTxnCommit checks the sender's membership and generation for a transactional offset commit.
func (h *hostedGroup) validateTxnCommit(q group.ClassicRequest, offsets map[Partition]OffsetAndMetadata, done func(error)) {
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
func (h *hostedGroup) storePending(producer, number int64, offsets map[Partition]OffsetAndMetadata, done func(error)) {
	all := map[Partition]committedOffset{}
	maps.Copy(all, h.pending[producer])
	for p, o := range offsets {
		at := h.sh.s.newCommit(p, o)
		at.transaction = number
		all[p] = at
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
			if !fresh || offsets == nil || m.Number < latestTransaction(offsets) {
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

// latestTransaction returns the number of the transaction that holds the pending offsets. A reload
// forgets shard.completed, so without it a late copy of the previous transaction's marker would
// commit them, and after an abort the group would skip records.
func latestTransaction(pending map[Partition]committedOffset) (number int64) {
	for _, at := range pending {
		number = max(number, at.transaction)
	}
	return number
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
