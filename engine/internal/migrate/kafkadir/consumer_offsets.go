package kafkadir

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/topic"
)

// offsetsTopic is Kafka's internal topic for committed offsets.
const offsetsTopic = "__consumer_offsets"

// Commit is a group's committed offset in one partition.
type Commit struct {
	Offset   int64
	Metadata string
	Time     time.Time
}

// Committed returns each group's committed offsets from the __consumer_offsets partitions in this directory. A
// transactional offset commit counts only if its transaction committed.
//
// Errors: *LayoutError, *commitlog.CorruptionError.
func (d *Directory) Committed() (map[string]map[node.Partition]int64, error) {
	all, err := d.readGroups()
	if err != nil {
		return nil, err
	}
	groups := map[string]map[node.Partition]int64{}
	for name, c := range all {
		for p, commit := range c.offsets {
			if commit.deleted {
				continue
			}
			if groups[name] == nil {
				groups[name] = map[node.Partition]int64{}
			}
			groups[name][p] = commit.Offset
		}
	}
	return groups, nil
}

// storedOffset is the latest __consumer_offsets record for a group and partition.
type storedOffset struct {
	Commit
	topicID   topic.ID // zero if the record has none
	deleted   bool
	byLogbook bool
	logOffset int64 // the record's own offset in __consumer_offsets
}

// groupState is a group's state in __consumer_offsets.
type groupState struct {
	offsets     map[node.Partition]storedOffset
	hasMetadata bool // true if __consumer_offsets has a live group metadata record for the group
	isShare     bool // true if it has a live record of a share group
	wasOther    bool // true if it has any record of another kind of group
}

// readGroups reads the groups in __consumer_offsets. If a topic was deleted and recreated, commits for the old topic
// ID are dropped.
func (d *Directory) readGroups() (map[string]*groupState, error) {
	groups, ids := map[string]*groupState{}, map[string]topic.ID{}
	defer func() {
		for _, g := range groups {
			maps.DeleteFunc(g.offsets, func(p node.Partition, s storedOffset) bool {
				id, exists := ids[p.Topic]
				return exists && s.topicID != (topic.ID{}) && id != (topic.ID{}) && s.topicID != id
			})
		}
	}()
	committing, err := d.Committing()
	if err != nil {
		return nil, err
	}
	for _, t := range d.Topics {
		ids[t.Name] = t.ID
		if t.Name != offsetsTopic {
			continue
		}
		for _, p := range t.Partitions {
			if err := readCommits(p, groups, committing); err != nil {
				return nil, err
			}
		}
	}
	return groups, nil
}

// commitRecord is an offset commit record in __consumer_offsets.
type commitRecord struct {
	group string
	p     node.Partition
	storedOffset
}

// decodeCommit decodes a __consumer_offsets record. ok is false if it is not an offset commit.
func decodeCommit(r record.Record) (c commitRecord, ok bool, err error) {
	if c.group, c.p, ok = decodeCommitKey(r.Key); !ok {
		return c, false, nil
	}
	c.logOffset, c.deleted = r.Offset, r.Value == nil
	c.byLogbook = isByLogbook(r)
	if c.deleted {
		c.Time = r.Timestamp
		return c, true, nil
	}
	f := decoder{rest: r.Value}
	version := binary.BigEndian.Uint16(f.bytes(2))
	c.Offset = int64(binary.BigEndian.Uint64(f.bytes(8)))
	if version >= 3 {
		f.bytes(4) // skip the leader epoch
	}
	if version >= 4 {
		c.Metadata = f.compactString()
	} else {
		c.Metadata = string(f.bytes(uint64(binary.BigEndian.Uint16(f.bytes(2)))))
	}
	c.Time = time.UnixMilli(int64(binary.BigEndian.Uint64(f.bytes(8))))
	if version >= 4 {
		for n := f.varint(); n > 0 && f.err == nil; n-- {
			if tag, data := f.varint(), f.bytes(f.varint()); tag == 0 && len(data) == len(c.topicID) {
				c.topicID = topic.ID(data)
			}
		}
	}
	if f.err != nil {
		err = fmt.Errorf("the offset commit at offset %d is truncated (%d bytes, version %d)", r.Offset, len(r.Value), version)
	}
	return c, true, err
}

// A __consumer_offsets key starts with a version that identifies the record type.
const (
	offsetKey                = 1 // key versions 0 and 1 are offset commits
	groupMetadataKey         = 2
	consumerGroupMetadataKey = 3
	shareGroupMetadataKey    = 11
	shareGroupPartitionsKey  = 15 // the only record of a share group that has positions but has never had a member
	streamsGroupMetadataKey  = 17
)

// decodeCommitKey decodes an offset commit key: version, group, topic and partition.
func decodeCommitKey(key []byte) (group string, p node.Partition, ok bool) {
	f := decoder{rest: key}
	if binary.BigEndian.Uint16(f.bytes(2)) > offsetKey {
		return "", p, false
	}
	group, p.Topic, p.ID = f.legacyString(), f.legacyString(), int(f.int32())
	return group, p, f.err == nil && len(f.rest) == 0
}

// decodeGroupKey decodes a key of the given type that consists of a group's name.
func decodeGroupKey(key []byte, kind uint16) (group string, ok bool) {
	f := decoder{rest: key}
	if binary.BigEndian.Uint16(f.bytes(2)) != kind {
		return "", false
	}
	group = f.legacyString()
	return group, f.err == nil
}

// legacyString reads a string with an int16 length prefix.
func (f *decoder) legacyString() string {
	return string(f.bytes(uint64(binary.BigEndian.Uint16(f.bytes(2)))))
}

func appendLegacyString(b []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
}

// logbookHeader is the record header that marks the offset commits that Logbook writes to __consumer_offsets. Commits
// without the header were written by Apache Kafka.
const logbookHeader = "logbook"

func isByLogbook(r record.Record) bool {
	return slices.ContainsFunc(r.Headers, func(h record.Header) bool { return h.Key == logbookHeader })
}

func (c commitRecord) encode() record.Record {
	be := binary.BigEndian
	r := record.Record{
		Timestamp: c.Time,
		Key:       appendLegacyString(appendLegacyString(be.AppendUint16(nil, offsetKey), c.group), c.p.Topic),
		Headers:   []record.Header{{Key: logbookHeader}},
	}
	r.Key = be.AppendUint32(r.Key, uint32(c.p.ID))
	if c.deleted {
		return r
	}
	r.Value = be.AppendUint64([]byte{0, 3}, uint64(c.Offset))
	r.Value = appendLegacyString(be.AppendUint32(r.Value, ^uint32(0)), c.Metadata) // leader epoch -1 means unknown
	r.Value = be.AppendUint64(r.Value, uint64(c.Time.UnixMilli()))
	return r
}

// Groups returns the sorted names of the groups that have commits in __consumer_offsets.
func (k *WriteBack) Groups() (out []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for name, g := range k.groups {
		for _, s := range g.offsets {
			if !s.deleted || k.isNew(s) {
				out = append(out, name)
				break
			}
		}
	}
	slices.Sort(out)
	return out
}

// isNew reports whether a record was written after the last one that Logbook's groups include.
func (k *WriteBack) isNew(s storedOffset) bool { return s.Time.After(k.writtenUntil) }

// Changes returns the offsets that a group has committed since Logbook's data directory was last in use.
// They supersede logbookOffsets, the group's offsets in Logbook. A deleted offset is returned as -1.
func (k *WriteBack) Changes(group string, logbookOffsets map[node.Partition]int64) map[node.Partition]Commit {
	k.mu.Lock()
	defer k.mu.Unlock()
	out := map[node.Partition]Commit{}
	g := k.groups[group]
	if g == nil {
		return out
	}
	for p, s := range g.offsets {
		_, known := logbookOffsets[p]
		switch {
		case (s.byLogbook || s.deleted) && !k.isNew(s), s.deleted && !known, known && !s.Time.After(k.staleUntil):
		case s.deleted:
			out[p] = Commit{Offset: -1}
		default:
			out[p] = s.Commit
		}
	}
	return out
}

// commitRefreshAge is the age at which Logbook rewrites an unchanged offset commit with a new timestamp. Otherwise,
// after a switch back to Apache Kafka, Kafka would expire the commits that are over seven days old.
const commitRefreshAge = 24 * time.Hour

// SaveCommitted writes the given groups' offsets to __consumer_offsets. Each group's map must hold all of its offsets.
// It fails if Kafka's logs cannot be opened or written.
func (k *WriteBack) SaveCommitted(groups map[string]map[node.Partition]Commit, now time.Time) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	out := map[int][]commitRecord{} // by partition
	members := map[int][]string{}
	if len(groups) == 0 {
		return nil
	}
	n, err := k.ensureInternalTopic(offsetsTopic)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		g, to := k.groups[name], coordinatorPartition(name, n)
		if g == nil {
			g = &groupState{offsets: map[node.Partition]storedOffset{}}
			k.groups[name] = g
		}
		var changed, all []commitRecord
		old := false
		for p, c := range groups[name] {
			r := commitRecord{group: name, p: p, Commit: c}
			all = append(all, r)
			s, known := g.offsets[p]
			old = old || known && !s.deleted && now.Sub(s.Time) > commitRefreshAge
			if !known || s.deleted || !s.byLogbook || s.Offset != c.Offset || s.Metadata != c.Metadata {
				changed = append(changed, r)
			}
		}
		for p, s := range g.offsets {
			// Write a tombstone for an offset that Logbook saved earlier and has since deleted.
			if _, ok := groups[name][p]; !ok && s.byLogbook && !s.deleted {
				changed = append(changed, commitRecord{group: name, p: p, deleted: true})
			}
		}
		// Keep Kafka from expiring the group's offsets: rewrite them all with new timestamps. Also delete the group metadata
		// record, because Kafka would otherwise base expiry on that record instead of the commit timestamps.
		if old || g.hasMetadata && len(changed) > 0 {
			members[to] = append(members[to], name)
			changed = append(slices.DeleteFunc(changed, func(c commitRecord) bool { return !c.deleted }), all...)
		}
		if len(changed) > 0 {
			g.wasOther = true
			out[to] = append(out[to], changed...)
		}
	}
	if len(out) == 0 {
		return nil
	}

	at, err := k.beginWrite(now)
	if err != nil {
		return err
	}
	for _, to := range slices.Sorted(maps.Keys(out)) {
		if err := k.writeCommits(to, members[to], out[to], at); err != nil {
			return err
		}
	}
	return nil
}

// writeCommits appends offset commits to a partition of __consumer_offsets. It first writes a group metadata tombstone
// for each group listed in memberless.
func (k *WriteBack) writeCommits(to int, memberless []string, commits []commitRecord, now time.Time) error {
	var records []record.Record
	for _, name := range memberless {
		records = append(records, record.Record{Key: appendLegacyString([]byte{0, groupMetadataKey}, name), Headers: []record.Header{{Key: logbookHeader}}})
	}
	slices.SortFunc(commits, func(a, b commitRecord) int {
		if a.group != b.group {
			return slices.Compare([]byte(a.group), []byte(b.group))
		}
		return a.p.Compare(b.p)
	})
	for i := range commits {
		commits[i].Time, commits[i].byLogbook = now, true
		records = append(records, commits[i].encode())
	}
	for some := range slices.Chunk(records, maxBatchRecords) {
		if err := k.append(offsetsTopic, to, some); err != nil {
			return err
		}
	}
	for _, name := range memberless {
		k.groups[name].hasMetadata = false
	}
	for _, c := range commits {
		k.groups[c.group].offsets[c.p] = c.storedOffset
	}
	return nil
}
