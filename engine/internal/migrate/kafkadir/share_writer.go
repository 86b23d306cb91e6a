package kafkadir

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"logbook/engine/node"
	"logbook/engine/record"
)

// ShareGroups returns the sorted names of the groups that have records in __share_group_state.
func (k *WriteBack) ShareGroups() []string {
	k.mu.Lock()
	defer k.mu.Unlock()

	names := map[string]bool{}
	for key, s := range k.shares {
		if !s.deleted || k.isNew(s.storedOffset) {
			names[key.group] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// ShareChanges is like Changes, for the start offsets of a share group.
func (k *WriteBack) ShareChanges(group string, own map[node.Partition]int64) map[node.Partition]Commit {
	k.mu.Lock()
	defer k.mu.Unlock()

	out := map[node.Partition]Commit{}
	for key, s := range k.shares {
		p, exists := k.dir.sharePartition(key)
		if key.group != group || !exists {
			continue
		}

		switch offset, known := own[p]; {
		case s.deleted && !known, known && offset == s.Offset:
		// Release 1.5 and earlier did not import even the older positions.
		case k.isNew(s.storedOffset), !known && !s.byLogbook:
			out[p] = Commit{Offset: s.Offset}
		}
	}
	return out
}

// CanSaveShareGroup reports whether Kafka could load a share group of that name. It must support
// share groups, and must have no records of another kind of group with the name.
func (k *WriteBack) CanSaveShareGroup(name string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()

	g := k.groups[name]
	return k.dir.kraft.shareVersion >= 1 && (g == nil || g.isShare || !g.wasOther)
}

// SaveShareOffsets writes all the start offsets of a share group to Kafka's files, if they have
// changed. It fails if Kafka's logs cannot be opened or written.
func (k *WriteBack) SaveShareOffsets(group string, offsets map[node.Partition]int64, now time.Time) error {
	k.mu.Lock()
	defer k.mu.Unlock()

	changed, samePartitions := k.changedShares(group, offsets)
	if len(changed) == 0 {
		return nil
	}
	at, err := k.beginWrite(now)
	if err != nil {
		return err
	}
	n, err := k.ensureInternalTopic(shareStateTopic)
	if err != nil {
		return err
	}

	// The list goes first, since nothing would show at the next start that a crash had left it out.
	if !samePartitions {
		if err := k.writeSharePartitions(group, offsets); err != nil {
			return err
		}
	}

	for key, start := range changed {
		s := storedOffset{Offset: start, Time: at, deleted: start < 0, byLogbook: true}
		to := coordinatorPartition(fmt.Sprintf("%s:%s:%d", group, key.topicID, key.partition), n)
		if err := k.append(shareStateTopic, to, []record.Record{encodeShareSnapshot(key, s)}); err != nil {
			return err
		}
		k.shares[key] = sharePosition{storedOffset: s}
	}
	return nil
}

// changedShares returns the start offsets that differ from those in Kafka's files, with -1 for a
// deleted one.
func (k *WriteBack) changedShares(
	group string, offsets map[node.Partition]int64,
) (changed map[shareKey]int64, samePartitions bool) {
	changed, samePartitions = map[shareKey]int64{}, true
	wanted := map[shareKey]bool{}
	for p, start := range offsets {
		t := k.dir.kraft.byName(p.Topic)
		if t == nil { // the next write-back saves the topic
			continue
		}

		key := shareKey{group, t.id, p.ID}
		wanted[key] = true
		switch s, ok := k.shares[key]; {
		case !ok || s.deleted:
			changed[key], samePartitions = start, false
		case s.Offset != start:
			changed[key] = start
		}
	}

	for key, s := range k.shares {
		if key.group == group && !s.deleted && !wanted[key] {
			changed[key], samePartitions = -1, false
		}
	}
	return changed, samePartitions
}

// writeSharePartitions writes Kafka's ShareGroupStatePartitionMetadata record, which creates the
// group. Kafka resets the position of any partition that the record does not list.
func (k *WriteBack) writeSharePartitions(group string, offsets map[node.Partition]int64) error {
	byTopic := map[string][]int{}
	for _, p := range slices.SortedFunc(maps.Keys(offsets), node.Partition.Compare) {
		if k.dir.kraft.byName(p.Topic) != nil {
			byTopic[p.Topic] = append(byTopic[p.Topic], p.ID)
		}
	}

	const emptyArray, noTags = 1, 0
	v := []byte{0, 0, emptyArray} // the version, and InitializingTopics
	v = binary.AppendUvarint(v, uint64(len(byTopic)+1))
	for _, name := range slices.Sorted(maps.Keys(byTopic)) {
		v = appendCompactString(append(v, k.dir.kraft.byName(name).id[:]...), name)
		v = binary.AppendUvarint(v, uint64(len(byTopic[name])+1))
		for _, id := range byTopic[name] {
			v = binary.BigEndian.AppendUint32(v, uint32(id))
		}
		v = append(v, noTags)
	}
	v = append(v, emptyArray, noTags) // DeletingTopics

	n, err := k.ensureInternalTopic(offsetsTopic)
	if err != nil {
		return err
	}
	r := record.Record{Key: appendLegacyString([]byte{0, shareGroupPartitionsKey}, group), Value: v}
	return k.append(offsetsTopic, coordinatorPartition(group, n), []record.Record{r})
}

// encodeShareSnapshot encodes Kafka's ShareSnapshot record, or its tombstone.
func encodeShareSnapshot(key shareKey, s storedOffset) record.Record {
	be := binary.BigEndian
	r := record.Record{Timestamp: s.Time, Headers: []record.Header{{Key: logbookHeader}}}
	r.Key = append(appendLegacyString([]byte{0, shareSnapshotKey}, key.group), key.topicID[:]...)
	r.Key = be.AppendUint32(r.Key, uint32(key.partition))
	if s.deleted {
		return r
	}

	// The version, and a snapshot, state and leader epoch of 0, which fence none of Kafka's writes.
	r.Value = make([]byte, 2+3*4)
	r.Value = be.AppendUint64(r.Value, uint64(s.Offset))
	r.Value = be.AppendUint64(r.Value, uint64(s.Time.UnixMilli())) // CreateTimestamp
	r.Value = be.AppendUint64(r.Value, uint64(s.Time.UnixMilli())) // WriteTimestamp
	// No state batches, and one tagged field, a DeliveryCompleteCount of 0.
	r.Value = append(r.Value, 1, 1, 0, 4, 0, 0, 0, 0)
	return r
}
