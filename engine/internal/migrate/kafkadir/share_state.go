package kafkadir

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"logbook/engine/commitlog"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/topic"
)

// shareStateTopic is Kafka's internal topic for the positions of share groups (KIP-932).
const shareStateTopic = "__share_group_state"

// A __share_group_state key starts with the type of its record.
const (
	shareSnapshotKey = 0
	shareUpdateKey   = 1
)

// shareKey identifies a share group's position in one partition.
type shareKey struct {
	group     string
	topicID   topic.ID
	partition int
}

// sharePosition is a share group's start offset in one partition.
type sharePosition struct {
	storedOffset
	finished []offsetRange // the acknowledged or archived records after the start offset
}

type offsetRange struct{ first, last int64 }

// advance moves the start offset past the finished records that follow it. Kafka stores the new start
// offset only with the next acknowledgement.
func (s *sharePosition) advance() {
	slices.SortFunc(s.finished, func(a, b offsetRange) int { return cmp.Compare(a.first, b.first) })
	for s.Offset >= 0 && len(s.finished) > 0 && s.finished[0].first <= s.Offset {
		s.Offset = max(s.Offset, s.finished[0].last+1)
		s.finished = s.finished[1:]
	}
}

// ShareOffsets returns the start offsets of each share group in this directory.
//
// Errors: *LayoutError, *commitlog.CorruptionError.
func (d *Directory) ShareOffsets() (map[string]map[node.Partition]int64, error) {
	groups, err := d.readGroups()
	if err != nil {
		return nil, err
	}
	state, err := d.readShareState(groups)
	if err != nil {
		return nil, err
	}

	out := map[string]map[node.Partition]int64{}
	for key, s := range state {
		p, exists := d.sharePartition(key)
		if s.deleted || !exists {
			continue
		}
		if out[key.group] == nil {
			out[key.group] = map[node.Partition]int64{}
		}
		out[key.group][p] = s.Offset
	}
	return out, nil
}

// sharePartition returns the partition of a key, unless its topic has been deleted.
func (d *Directory) sharePartition(key shareKey) (node.Partition, bool) {
	t := d.kraft.topics[key.topicID]
	if t == nil {
		return node.Partition{}, false
	}
	return node.Partition{Topic: t.name, ID: key.partition}, true
}

// readShareState returns the latest start offset of each key. One that Kafka has not yet chosen
// counts as deleted.
func (d *Directory) readShareState(groups map[string]*groupState) (map[shareKey]sharePosition, error) {
	state := map[shareKey]sharePosition{}
	if d.kraft.shareVersion < 1 { // the early access of Kafka 4.0 has another format
		for name, g := range groups {
			if g.isShare {
				return nil, &LayoutError{Path: d.Path, Reason: fmt.Sprintf("cannot read the positions "+
					"of share group %q, because Kafka's share.version is not 1; "+
					"start Kafka, let the group finish its records, and delete it", name)}
			}
		}
		return state, nil
	}

	i := slices.IndexFunc(d.Topics, func(t Topic) bool { return t.Name == shareStateTopic })
	switch {
	case i < 0 && d.kraft.byName(shareStateTopic) == nil:
		return state, nil
	case i < 0 || d.Topics[i].Missing() >= 0:
		return nil, &LayoutError{Path: d.Path, Reason: "partitions of " + shareStateTopic +
			", which holds the positions of share groups, are missing; copy from the running cluster"}
	}

	for _, p := range d.Topics[i].Partitions {
		if err := replayShareState(p, state); err != nil {
			return nil, err
		}
	}
	return state, nil
}

func replayShareState(p Partition, state map[shareKey]sharePosition) error {
	l, err := p.Open()
	if _, empty := errors.AsType[*commitlog.NotALogError](err); empty {
		return nil
	}
	if err != nil {
		return err
	}
	defer l.Close()

	for r, err := range l.Records(l.StartOffset()) {
		if err != nil {
			return err
		}
		if err := applyShareRecord(r, state); err != nil {
			reason := fmt.Sprintf("the share group's record at offset %d: %v", r.Offset, err)
			return &LayoutError{Path: p.Dir, Reason: reason}
		}
	}
	return nil
}

func applyShareRecord(r record.Record, state map[shareKey]sharePosition) error {
	k := decoder{rest: r.Key}
	kind := binary.BigEndian.Uint16(k.bytes(2))
	key := shareKey{group: k.legacyString(), topicID: k.uuid(), partition: int(k.int32())}
	if kind != shareSnapshotKey && kind != shareUpdateKey {
		return fmt.Errorf("unknown type %d", kind)
	}
	if k.err != nil {
		return k.err
	}

	s := sharePosition{Offset: -1}
	if before, ok := state[key]; ok && kind == shareUpdateKey && r.Value != nil {
		s = before
	}
	if r.Value != nil {
		start, finished, err := decodeShareValue(kind, r.Value)
		if err != nil {
			return err
		}
		s.Offset, s.finished = max(s.Offset, start), append(s.finished, finished...)
		s.advance()
	}

	s.Time, s.deleted, s.byLogbook = r.Timestamp, s.Offset < 0, isByLogbook(r)
	state[key] = s
	return nil
}

// decodeShareValue decodes a ShareSnapshotValue or a ShareUpdateValue. An update that leaves the
// start offset as it is has -1.
func decodeShareValue(kind uint16, value []byte) (start int64, finished []offsetRange, err error) {
	v := decoder{rest: value}
	if version := binary.BigEndian.Uint16(v.bytes(2)); version != 0 {
		return 0, nil, fmt.Errorf("unknown version %d", version)
	}

	if kind == shareSnapshotKey {
		v.bytes(3 * 4) // skip the snapshot, state and leader epochs
		start = v.int64()
		v.bytes(2 * 8) // skip the timestamps
	} else {
		v.bytes(2 * 4) // skip the snapshot and leader epochs
		start = v.int64()
	}

	const acknowledged, archived = 2, 4
	for n := v.varint(); n > 1 && v.err == nil; n-- {
		batch := offsetRange{first: v.int64(), last: v.int64()}
		if state := v.bytes(1)[0]; state == acknowledged || state == archived {
			finished = append(finished, batch)
		}
		v.bytes(2) // skip the delivery count
		for tags := v.varint(); tags > 0 && v.err == nil; tags-- {
			v.varint()
			v.bytes(v.varint())
		}
	}
	return start, finished, v.err
}
