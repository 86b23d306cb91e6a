package coordinator

import (
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/group"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// recordKey is the key of a record in GroupsTopic. The fields that are set determine the record type:
//
//   - Group: the state of a group that uses Logbook's own protocol.
//   - Group, Topic and Partition: a committed offset.
//   - Group and Producer: the pending offsets of a transaction.
//   - Transactional: the state of a transactional ID.
type recordKey struct {
	Group         string `json:"group"`
	Topic         string `json:"topic,omitempty"`
	Partition     int    `json:"partition,omitempty"`
	Producer      *int64 `json:"producer,omitempty"`
	Transactional string `json:"transactional_id,omitempty"`
	// Members holds the members of a Kafka-protocol group. They are stored in the key of a tombstone, so that older
	// brokers can ignore the record (see membershipRecord).
	Members *membership `json:"members,omitempty"`
}

// storedState is the result of replaying a partition of GroupsTopic.
type storedState struct {
	groups    map[string]*storedGroup
	producers map[string]transaction.Transaction
	size      logSize
}

type storedGroup struct {
	state     []byte
	offsets   map[Partition]committedOffset
	pending   map[int64]map[Partition]committedOffset
	classic   []byte
	consumer  *group.Consumer
	changedAt time.Time // time of the last membership change
}

func newStoredState() storedState {
	return storedState{groups: map[string]*storedGroup{}, producers: map[string]transaction.Transaction{}}
}

func (s storedState) ensureGroup(name string) *storedGroup {
	if s.groups[name] == nil {
		s.groups[name] = &storedGroup{offsets: map[Partition]committedOffset{}, pending: map[int64]map[Partition]committedOffset{}}
	}
	return s.groups[name]
}

// replayLog rebuilds the state from the records of a partition of GroupsTopic. A record without a value is a tombstone.
func replayLog(records iter.Seq2[record.Record, error]) (storedState, error) {
	out := newStoredState()
	for r, err := range records {
		if err != nil {
			return storedState{}, err
		}
		out.size.add(r)
		var e recordKey
		if err := json.Unmarshal(r.Key, &e); err != nil {
			return storedState{}, fmt.Errorf("invalid record key at offset %d: %w", r.Offset, err)
		}
		if e.Members != nil {
			if err := out.ensureGroup(e.Group).applyMembership(*e.Members, r.Timestamp); err != nil {
				return storedState{}, fmt.Errorf("invalid membership record at offset %d: %w", r.Offset, err)
			}
			continue
		}
		if e.Transactional != "" || e.Producer != nil {
			if err := out.applyTxnRecord(e, r.Value); err != nil {
				return storedState{}, fmt.Errorf("invalid transaction record at offset %d: %w", r.Offset, err)
			}
			continue
		}
		if e.Topic == "" {
			out.ensureGroup(e.Group).state, out.ensureGroup(e.Group).changedAt = slices.Clone(r.Value), r.Timestamp
			continue
		}
		p := Partition{Topic: e.Topic, ID: e.Partition}
		g := out.ensureGroup(e.Group)
		if r.Value == nil {
			delete(g.offsets, p)
			continue
		}
		at, err := parseOffset(r.Value)
		if err != nil {
			return storedState{}, fmt.Errorf("invalid offset commit record at offset %d: %w", r.Offset, err)
		}
		if at.topic == (topic.ID{}) {
			// A commit without a topic ID was written by Logbook 1.0.0, which does not persist membership changes. Any members
			// read earlier in the log may therefore be stale, so discard them.
			g.classic, g.consumer = nil, nil
		}
		at.commitTime = r.Timestamp
		g.offsets[p] = at
	}
	return out, nil
}

func stateRecord(name string, snapshot []byte) record.Record {
	key, _ := json.Marshal(recordKey{Group: name}) // marshaling this type cannot fail
	return record.Record{Key: key, Value: snapshot}
}

// storedOffset is the JSON value of an offset commit record. Records from older releases have no topic ID and are
// matched to topics by name. Their value may also be a plain number, if the commit had no metadata.
type storedOffset struct {
	Offset int64 `json:"offset"`
	CommitNote
	Topic topic.ID `json:"topic_id,omitzero"`
}

func (at committedOffset) toStored() storedOffset { return storedOffset{at.Offset, at.Note, at.topic} }

func (o storedOffset) toCommitted() committedOffset {
	return committedOffset{NotedOffset: NotedOffset{Offset: o.Offset, Note: o.CommitNote}, topic: o.Topic}
}

func parseOffset(value []byte) (committedOffset, error) {
	o := storedOffset{CommitNote: noMetadata}
	if value[0] == '{' {
		err := json.Unmarshal(value, &o)
		return o.toCommitted(), err
	}
	err := json.Unmarshal(value, &o.Offset)
	return o.toCommitted(), err
}

func offsetKey(name string, p Partition) []byte {
	key, _ := json.Marshal(recordKey{Group: name, Topic: p.Topic, Partition: p.ID})
	return key
}

func offsetRecord(name string, p Partition, at committedOffset) record.Record {
	value, _ := json.Marshal(at.toStored())
	return record.Record{Key: offsetKey(name, p), Value: value, Timestamp: at.commitTime}
}

func offsetTombstone(name string, p Partition) record.Record {
	return record.Record{Key: offsetKey(name, p)}
}

func offsetRecords(name string, offsets map[Partition]committedOffset) []record.Record {
	var out []record.Record
	for _, p := range slices.SortedFunc(maps.Keys(offsets), Partition.Compare) {
		out = append(out, offsetRecord(name, p, offsets[p]))
	}
	return out
}

// isLeader reports whether this broker still leads the shard's partition of __groups, in the leader epoch in which the
// shard was loaded.
func (sh *shard) isLeader() bool {
	look, err := sh.s.node.Look(sh.p)
	return err == nil && look.LeaderEpoch == sh.epoch
}

// append appends records to this partition of __groups, and fails if the leader epoch has changed. The callback runs
// on the partition's event loop when all in-sync replicas have the records.
func (sh *shard) append(records []record.Record, done func(base int64, err error)) {
	b, err := commitlog.NewBatch(record.V2, records, record.Encoding{Timestamp: sh.s.now()}, commitlog.Limits{
		MaxRecordBytes: 2 * maxMembership, MaxKeyBytes: 2 * maxMembership,
	})
	if err != nil {
		done(0, err)
		return
	}
	sh.size.add(records...)
	sh.s.node.Append(sh.p, replica.Quorum, sh.epoch, b, func(at commitlog.Appended, err error) {
		sh.loop.Do(func() { done(at.BaseOffset, err) })
	})
}

// Size limits for each record batch of a snapshot. A record that exceeds the byte limit is written in a batch of its
// own.
const (
	snapshotRecords = 500
	snapshotBytes   = 1 << 20
)

func splitBatches(all []record.Record) (out [][]record.Record) {
	begin, size := 0, 0
	for i, r := range all {
		if size += r.Size(); i > begin && (i-begin == snapshotRecords || size > snapshotBytes) {
			out = append(out, all[begin:i])
			begin, size = i, r.Size()
		}
	}
	return append(out, all[begin:])
}

// snapshot encodes the full state as batches of records. It must include changes that are still being written, because
// compaction deletes every record that precedes the snapshot.
func (sh *shard) snapshot() [][]record.Record {
	var all []record.Record
	for _, name := range slices.Sorted(maps.Keys(sh.groups)) {
		h := sh.groups[name]
		if h.machine.Generation() > 0 || h.machine.State() != group.Empty {
			all = append(all, stateRecord(name, h.machine.Snapshot()))
		}
		offsets := maps.Clone(h.committed)
		maps.Copy(offsets, h.storing)
		all = append(all, offsetRecords(name, offsets)...)
		if r, ok := h.membersRecord(); ok {
			// The members must come after the offsets. On replay, a legacy offset commit (one without a topic ID) clears any
			// members read before it.
			all = append(all, r)
		}
		for _, producer := range slices.Sorted(maps.Keys(h.pending)) {
			all = append(all, pendingRecord(name, producer, h.pending[producer]))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(sh.producers)) {
		if x := sh.producers[id]; x.latest().State != "" {
			all = append(all, producerRecord(id, x.latest()))
		}
	}
	if len(all) == 0 {
		all = append(all, pendingRecord("", noProducer, nil)) // a snapshot needs at least one record, so add a no-op record
	}
	return splitBatches(all)
}
