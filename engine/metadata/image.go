package metadata

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"logbook/engine/commitlog"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// Topic is a topic's metadata. It is shared between images and must not be modified.
type Topic struct {
	Name                string
	ID                  topic.ID
	Partitioner         string               // see topic.PartitionerByName
	Replication         int                  // replication factor of partition 0, also used for added partitions
	Partitions          []replica.Assignment // indexed by partition number
	Settings            topic.Settings       // explicit settings, in canonical form
	ActiveFlushSettings []string             // which of flush.messages and flush.ms are in effect; each applies only once a user has set it
	Typed               topic.Settings       // setting values as the user wrote them, where that differs from the normalized form
	Version             int64
	// Epoch is the initial leader epoch of the partitions. It exceeds the epochs of any deleted topic with this name, so
	// that a client's stale epoch is never mistaken for a current one.
	Epoch int32

	unsynced         commitlog.Unsynced
	hadDeferredFsync bool
	ignored          topic.Settings // see TopicRecord
}

// Image is an immutable snapshot of the cluster metadata, safe for concurrent use. The zero value is an empty cluster.
//
// Apply maintains these invariants:
//   - Nothing reachable from a published image is modified. Images share unchanged values, so Diff can compare
//     pointers.
//   - The broker list is sorted and excludes removed brokers. A broker's epoch never decreases.
//   - Every topic has at least one partition. Every assignment is valid and has replicas only on known brokers.
//     (Image.WithAssignments, which overrides leaders and ISRs, skips this check.)
//   - A topic is either live or deleted, never both.
//   - A topic's version increases when it is deleted, and again when it is recreated.
type Image struct {
	brokers       []replica.BrokerID                // ascending
	registrations map[replica.BrokerID]BrokerRecord // each broker's registration details, if any; includes removed brokers
	topics        map[string]*Topic
	deleted       map[string]*TopicRecord // tombstones of topics that have not been recreated
	users         map[string]*UserRecord  // includes deleted users
	access        map[Resource]*aclIndex
	quotas        map[string]*QuotaRecord // keyed by QuotaEntity.String
	settings      map[replica.BrokerID]*BrokerSettingsRecord
	groups        map[string]*GroupSettingsRecord
	lastRemoval   *TopicRecord // the latest record that deleted or recreated a topic; used to detect deletions between two images
}

// Brokers returns the sorted broker ids. The caller must not modify the slice.
func (i *Image) Brokers() []replica.BrokerID { return i.brokers }

// Broker returns a broker's registration, or false if it is not a member of the cluster.
func (i *Image) Broker(id replica.BrokerID) (BrokerRecord, bool) {
	if _, known := slices.BinarySearch(i.brokers, id); !known {
		return BrokerRecord{}, false
	}
	if r, ok := i.registrations[id]; ok {
		return r, true
	}
	return BrokerRecord{ID: id}, true
}

// Stores reports whether a node can store replicas: it must belong to the cluster and not be a dedicated controller.
func (i *Image) Stores(id replica.BrokerID) bool {
	r, known := i.Broker(id)
	return known && r.Role.Stores()
}

// Removed returns a removed broker's last registration, or false if it was never removed or has rejoined.
func (i *Image) Removed(id replica.BrokerID) (BrokerRecord, bool) {
	r := i.registrations[id]
	return r, r.Removed
}

// Members returns the given broker ids plus all registered brokers, sorted and without those that were removed from
// the cluster.
func (i *Image) Members(list []replica.BrokerID) []replica.BrokerID {
	all := slices.Concat(list, i.brokers)
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(id replica.BrokerID) bool { return i.registrations[id].Removed })
}

// Usable reports whether a broker is registered and not fenced.
func (i *Image) Usable(id replica.BrokerID) bool {
	r, known := i.Broker(id)
	return known && !r.Fenced
}

// Topics returns the topics' names, sorted.
func (i *Image) Topics() []string { return slices.Sorted(maps.Keys(i.topics)) }

// Topic returns the named topic, or nil.
func (i *Image) Topic(name string) *Topic { return i.topics[name] }

// Deleted returns a deleted topic's tombstone. It returns nil if the topic was never deleted or has been recreated, or
// if the tombstone has been pruned.
func (i *Image) Deleted(name string) *TopicRecord { return i.deleted[name] }

// Lost reports whether any topic has been deleted since the earlier image, even if it was then recreated.
func (i *Image) Lost(earlier *Image) bool { return i.lastRemoval != earlier.lastRemoval }

// AllDeleted returns the names of topics that were deleted, sorted.
func (i *Image) AllDeleted() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(i.deleted)), func(name string) bool { return name == summaryName })
}

// TopicByID returns the topic with the given id, or nil.
func (i *Image) TopicByID(id topic.ID) *Topic {
	for _, t := range i.topics {
		if t.ID == id {
			return t
		}
	}
	return nil
}

// Assignment returns a partition's assignment. The caller must not modify its slices.
func (i *Image) Assignment(p topic.Partition) (replica.Assignment, bool) {
	t := i.topics[p.Topic]
	if t == nil || p.ID < 0 || p.ID >= len(t.Partitions) {
		return replica.Assignment{}, false
	}
	return t.Partitions[p.ID], true
}

// Assignments iterates over all assignments in topic and partition order. The caller must not modify their slices.
func (i *Image) Assignments() iter.Seq2[topic.Partition, replica.Assignment] {
	return func(yield func(topic.Partition, replica.Assignment) bool) {
		for _, name := range i.Topics() {
			for id, a := range i.topics[name].Partitions {
				if !yield(topic.Partition{Topic: name, ID: id}, a) {
					return
				}
			}
		}
	}
}

// ReplicasOn returns the sorted partitions that have a replica on a broker.
func (i *Image) ReplicasOn(id replica.BrokerID) []topic.Partition {
	var all []topic.Partition
	for p, a := range i.Assignments() {
		if slices.Contains(a.Replicas, id) {
			all = append(all, p)
		}
	}
	return all
}

// Check returns an error if the partition does not exist.
//
// Errors: *topic.UnknownError, *topic.PartitionError.
func (i *Image) Check(p topic.Partition) error {
	t := i.topics[p.Topic]
	switch {
	case t == nil:
		return &topic.UnknownError{Name: p.Topic}
	case p.ID < 0 || p.ID >= len(t.Partitions):
		return &topic.PartitionError{Topic: p.Topic, Partition: p.ID, Count: len(t.Partitions)}
	}
	return nil
}

// Apply returns the image that results from applying records atomically. If a record is invalid or conflicts with the
// image, the error names it.
func (i *Image) Apply(records ...Record) (*Image, error) {
	next := &Image{
		brokers: i.brokers, registrations: i.registrations, topics: maps.Clone(i.topics), deleted: i.deleted, users: i.users,
		access: i.access, quotas: i.quotas, settings: i.settings, groups: i.groups, lastRemoval: i.lastRemoval,
	}
	if next.topics == nil {
		next.topics = map[string]*Topic{}
	}
	copied := map[string]bool{} // topics already cloned for the new image, which may be modified in place
	var own copiedMaps
	for _, r := range records {
		if err := next.applyRecord(r, copied, &own); err != nil {
			return nil, fmt.Errorf("metadata: cannot apply record %s: %w", r.key(), err)
		}
	}
	if next.deleted[summaryName] != i.deleted[summaryName] {
		next.pruneDeleted()
	}
	for name := range copied {
		if next.topics[name] == nil {
			continue // a later record in this call deleted the topic
		}
		if err := next.validateTopic(next.topics[name]); err != nil {
			return nil, fmt.Errorf("metadata: invalid topic %q: %w", name, err)
		}
		next.topics[name].Replication = next.topics[name].Partitions[0].ReplicationFactor()
	}
	return next, nil
}

// copiedMaps tracks which maps of a new image have been copied and may be modified in place.
type copiedMaps struct{ registrations, users, access, quotas, settings, groups, deleted bool }

func (i *Image) applyRecord(r Record, copied map[string]bool, own *copiedMaps) error {
	switch {
	case r.Broker != nil:
		if r.Broker.ID <= replica.None {
			return fmt.Errorf("invalid broker id %d: must be positive", r.Broker.ID)
		}
		switch at, found := slices.BinarySearch(i.brokers, r.Broker.ID); {
		case !found && !r.Broker.Removed:
			i.brokers = slices.Insert(slices.Clone(i.brokers), at, r.Broker.ID)
		case found && r.Broker.Removed:
			if on := i.ReplicasOn(r.Broker.ID); len(on) > 0 {
				return fmt.Errorf("cannot remove a broker from the cluster: the broker still has replicas of %d partitions, including %s", len(on), on[0])
			}
			i.brokers = slices.Delete(slices.Clone(i.brokers), at, at+1)
		}
		old, registered := i.registrations[r.Broker.ID]
		if !registered {
			old = BrokerRecord{ID: r.Broker.ID}
		}
		if old != *r.Broker {
			if r.Broker.BrokerEpoch < old.BrokerEpoch {
				return fmt.Errorf("stale broker epoch %d (current: %d)", r.Broker.BrokerEpoch, old.BrokerEpoch)
			}
			setCopyOnWrite(&i.registrations, &own.registrations, r.Broker.ID, *r.Broker)
		}
	case r.User != nil:
		if err := r.User.validate(); err != nil {
			return err
		}
		setCopyOnWrite(&i.users, &own.users, r.User.Name, r.User)
	case r.Access != nil:
		if err := r.Access.validate(); err != nil {
			return err
		}
		setCopyOnWrite(&i.access, &own.access, r.Access.Resource, newACLIndex(r.Access))
	case r.Quota != nil:
		if err := r.Quota.Check(); err != nil {
			return err
		}
		setCopyOnWrite(&i.quotas, &own.quotas, r.Quota.Entity.String(), r.Quota)
	case r.BrokerSettings != nil:
		if err := cmp.Or(r.BrokerSettings.checkSubscriptions(), checkStored(r.BrokerSettings.Settings, checkBrokerSettings)); err != nil {
			return err
		}
		setCopyOnWrite(&i.settings, &own.settings, r.BrokerSettings.ID, r.BrokerSettings)
	case r.GroupSettings != nil:
		if err := checkStored(r.GroupSettings.Settings, checkGroupSettings); err != nil {
			return err
		}
		setCopyOnWrite(&i.groups, &own.groups, r.GroupSettings.Group, r.GroupSettings)
	case r.Topic != nil:
		return i.applyTopic(*r.Topic, copied, own)
	case r.Partition != nil:
		p := r.Partition
		t := i.topics[p.Topic]
		if t == nil || p.Partition < 0 || p.Partition >= len(t.Partitions) || p.TopicID != (topic.ID{}) && p.TopicID != t.ID {
			return fmt.Errorf("unknown partition: the topic was deleted or recreated, or has no partition with this number")
		}
		if !copied[p.Topic] {
			changed := *t
			changed.Partitions = slices.Clone(t.Partitions)
			t, copied[p.Topic] = &changed, true
			i.topics[p.Topic] = t
		}
		t.Partitions[p.Partition] = p.Assignment.Clone()
	default:
		return fmt.Errorf("empty metadata record")
	}
	return nil
}

// setCopyOnWrite sets a key in a map that may be shared with older images. Unless *own is already true, it first
// clones the map and sets *own.
func setCopyOnWrite[K comparable, V any](m *map[K]V, own *bool, key K, v V) {
	if !*own {
		*m, *own = maps.Clone(*m), true
	}
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = v
}

func (i *Image) applyTopic(r TopicRecord, copied map[string]bool, own *copiedMaps) error {
	if err := topic.CheckName("topic", r.Name); err != nil {
		return err
	}
	if _, err := topic.PartitionerByName(r.Partitioner); err != nil {
		return err
	}
	if r.Partitions < 1 || r.Partitions > topic.MaxPartitions {
		return fmt.Errorf("invalid partition count %d in the topic record", r.Partitions)
	}
	r.Version = max(r.Version, 1)
	old, tombstone := i.topics[r.Name], i.deleted[r.Name]
	if r.Deleted {
		if old != nil && r.Version <= old.Version {
			return fmt.Errorf("stale topic deletion: the record's version %d must be greater than the topic's current version %d", r.Version, old.Version)
		}
		delete(i.topics, r.Name)
		delete(copied, r.Name)
		setCopyOnWrite(&i.deleted, &own.deleted, r.Name, &r)
		i.lastRemoval = &r
		return nil
	}
	if tombstone != nil && r.Version <= tombstone.Version {
		return fmt.Errorf("stale topic creation: the new topic's version %d must be greater than the deleted topic's version %d", r.Version, tombstone.Version)
	}
	if err := r.Settings.Check(); err != nil {
		return err
	}
	t := &Topic{
		Name: r.Name, ID: r.ID, Partitioner: r.Partitioner, Replication: r.Replication,
		Partitions: make([]replica.Assignment, r.Partitions), Settings: r.Settings, Typed: r.Typed, ActiveFlushSettings: r.ActiveFlushSettings,
		Version: r.Version, Epoch: r.Epoch, unsynced: flushPolicy(r.Settings, r.ActiveFlushSettings), hadDeferredFsync: r.HadDeferredFsync,
		ignored: r.keptSettings(),
	}
	switch {
	case old == nil:
	case old.ID == r.ID && len(old.Partitions) <= r.Partitions:
		copy(t.Partitions, old.Partitions)
	case r.Version < old.Version || r.Version == old.Version && !r.winsTie(old.Record()):
		return fmt.Errorf("cannot create the topic: a different topic with this name already exists")
	default:
		i.lastRemoval = &r
	}
	if tombstone != nil {
		// Remove the tombstone. Older images share the map, so write a placeholder to force a copy before deleting the key.
		setCopyOnWrite(&i.deleted, &own.deleted, r.Name, nil)
		delete(i.deleted, r.Name)
	}
	i.topics[r.Name], copied[r.Name] = t, true
	return nil
}

// Supersedes reports whether r replaces another record for the same topic name. The higher version wins. Ties can
// occur when metadata spreads in heartbeats instead of Raft, and every broker breaks them in the same way.
func (r *TopicRecord) Supersedes(old *TopicRecord) bool {
	if v, was := max(r.Version, 1), max(old.Version, 1); v != was {
		return v > was
	}
	return r.winsTie(old)
}

// winsTie breaks a tie between two topic records of the same version. A live topic wins over a deleted one, then the
// higher partition count wins, and finally ids and settings are compared.
func (r *TopicRecord) winsTie(old *TopicRecord) bool {
	switch {
	case r.Deleted != old.Deleted:
		return old.Deleted
	case r.Partitions != old.Partitions:
		return r.Partitions > old.Partitions
	case r.ID != old.ID:
		return bytes.Compare(r.ID[:], old.ID[:]) < 0
	}
	mine, _ := json.Marshal(mergeSettings(r.keptSettings(), r.Settings))
	theirs, _ := json.Marshal(mergeSettings(old.keptSettings(), old.Settings))
	return bytes.Compare(mine, theirs) < 0
}

func (i *Image) validateTopic(t *Topic) error {
	for p, a := range t.Partitions {
		if err := a.Validate(); err != nil {
			return fmt.Errorf("partition %d: invalid assignment: %w", p, err)
		}
		if a.Version < 1 {
			return fmt.Errorf("partition %d: invalid assignment version %d: must be at least 1", p, a.Version)
		}
		for _, id := range a.Replicas {
			if _, known := slices.BinarySearch(i.brokers, id); !known {
				return fmt.Errorf("partition %d: replica on unknown broker %d (brokers: %v)", p, id, i.brokers)
			}
		}
	}
	return nil
}

// Records returns the changes that turn an empty image into this one.
func (i *Image) Records() []Record { return new(Image).Diff(i) }

// Diff returns the records that turn this image into newImage, in an order that Apply accepts. newImage must be a
// later version of this image.
func (i *Image) Diff(newImage *Image) []Record {
	var out []Record
	var removed []Record // broker removals go last, after the records that move replicas off those brokers
	for _, id := range slices.Sorted(maps.Keys(newImage.registrations)) {
		if r := newImage.registrations[id]; r.Removed && i.registrations[id] != r {
			removed = append(removed, Record{Broker: &r})
		}
	}
	for _, id := range newImage.brokers {
		is, _ := newImage.Broker(id)
		if was, known := i.Broker(id); !known || was != is {
			out = append(out, Record{Broker: &is})
		}
	}
	for _, name := range changedKeys(i.users, newImage.users, strings.Compare) {
		out = append(out, Record{User: newImage.users[name]})
	}
	for _, resource := range changedKeys(i.access, newImage.access, func(a, b Resource) int { return strings.Compare(a.key(), b.key()) }) {
		out = append(out, Record{Access: newImage.access[resource].AccessRecord})
	}
	for _, of := range changedKeys(i.quotas, newImage.quotas, strings.Compare) {
		out = append(out, Record{Quota: newImage.quotas[of]})
	}
	for _, id := range changedKeys(i.settings, newImage.settings, cmp.Compare) {
		out = append(out, Record{BrokerSettings: newImage.settings[id]})
	}
	for _, name := range changedKeys(i.groups, newImage.groups, strings.Compare) {
		out = append(out, Record{GroupSettings: newImage.groups[name]})
	}
	out = append(out, i.prunedDeletions(newImage)...)
	for _, name := range changedKeys(i.deleted, newImage.deleted, strings.Compare) {
		if r := newImage.deleted[name]; i.deleted[name] == nil || i.deleted[name].Version != r.Version {
			out = append(out, Record{Topic: r})
		}
	}
	for _, name := range changedKeys(i.topics, newImage.topics, strings.Compare) {
		t, old := newImage.topics[name], i.topics[name]
		if old == nil || old.ID != t.ID || old.Version != t.Version || len(old.Partitions) != len(t.Partitions) {
			out = append(out, Record{Topic: t.Record()})
		}
		for p, a := range t.Partitions {
			if old == nil || old.ID != t.ID || p >= len(old.Partitions) || old.Partitions[p].Version != a.Version {
				out = append(out, Record{Partition: &PartitionRecord{Topic: name, TopicID: t.ID, Partition: p, Assignment: a}})
			}
		}
	}
	return append(out, removed...)
}

// changedKeys returns the sorted keys whose values differ between the two maps. It avoids sorting the unchanged keys,
// because it runs after every metadata change and most changes are small.
func changedKeys[K comparable, V any](old, next map[K]*V, order func(a, b K) int) []K {
	var keys []K
	for k, v := range next {
		if old[k] != v {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, order)
	return keys
}

// Record returns the topic's metadata record, without its assignments.
func (t *Topic) Record() *TopicRecord {
	return &TopicRecord{
		Name: t.Name, ID: t.ID, Partitions: len(t.Partitions), Replication: t.Replication, Partitioner: t.Partitioner,
		Settings: t.Settings, Typed: t.Typed, ActiveFlushSettings: t.ActiveFlushSettings, Version: t.Version, Epoch: t.Epoch, HadDeferredFsync: t.hadDeferredFsync,
		ignored: t.ignored,
	}
}

// WithAssignments returns a copy of the image with the given leaders and ISRs. It is for clusters without a central
// controller, where each broker computes the leaders itself. The changes are not validated, and unknown
// partitions are ignored.
func (i *Image) WithAssignments(changes iter.Seq2[topic.Partition, replica.Assignment]) *Image {
	next := &Image{
		brokers: i.brokers, registrations: i.registrations, topics: maps.Clone(i.topics), deleted: i.deleted, users: i.users,
		access: i.access, quotas: i.quotas, settings: i.settings, groups: i.groups, lastRemoval: i.lastRemoval,
	}
	copied := map[string]bool{}
	for p, a := range changes {
		t := next.topics[p.Topic]
		if t == nil || p.ID < 0 || p.ID >= len(t.Partitions) {
			continue
		}
		if !copied[p.Topic] {
			changed := *t
			changed.Partitions = slices.Clone(t.Partitions)
			t, copied[p.Topic] = &changed, true
			next.topics[p.Topic] = t
		}
		t.Partitions[p.ID] = a
	}
	return next
}
