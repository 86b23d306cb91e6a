package coordinator

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"logbook/engine/group"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/record"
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
	OffsetMetadata
	Topic topic.ID `json:"topic_id,omitzero"`
}

func (at committedOffset) toStored() storedOffset { return storedOffset{at.Offset, at.Note, at.topic} }

func (o storedOffset) toCommitted() committedOffset {
	return committedOffset{Offset: o.Offset, Note: o.OffsetMetadata, topic: o.Topic}
}

func parseOffset(value []byte) (committedOffset, error) {
	o := storedOffset{OffsetMetadata: noMetadata}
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

// producerRecord encodes the state of a transactional ID. The zero state yields a tombstone.
func producerRecord(id string, t transaction.Transaction) record.Record {
	key, _ := json.Marshal(recordKey{Transactional: id}) // marshaling this type cannot fail
	if t.State == "" {
		return record.Record{Key: key}
	}
	value, _ := json.Marshal(t)
	return record.Record{Key: key, Value: value}
}

// pendingOffset is an offset that a producer commits in a transaction.
type pendingOffset struct {
	Partition Partition `json:"of"`
	storedOffset
	Overruled   bool  `json:"overruled,omitempty"`
	Transaction int64 `json:"transaction,omitempty"`
}

// pendingRecord encodes a transaction's pending offsets. A nil map yields a tombstone.
func pendingRecord(name string, producer int64, offsets map[Partition]committedOffset) record.Record {
	key, _ := json.Marshal(recordKey{Group: name, Producer: &producer}) // marshaling this type cannot fail
	if offsets == nil {
		return record.Record{Key: key}
	}
	all := make([]pendingOffset, 0, len(offsets))
	for _, p := range slices.SortedFunc(maps.Keys(offsets), Partition.Compare) {
		at := offsets[p]
		all = append(all, pendingOffset{p, at.toStored(), at.superseded, at.transaction})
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
			at.superseded, at.transaction = o.Overruled, o.Transaction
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
