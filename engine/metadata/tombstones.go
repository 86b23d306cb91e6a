package metadata

import (
	"cmp"
	"maps"
	"slices"
)

// A deleted topic leaves a tombstone with its last metadata version and leader epoch. If the topic is recreated, both
// numbers continue from there.
//
// To limit the number of tombstones, the oldest are merged into one summary tombstone that keeps their highest version
// and epoch. The summary uses the ordinary tombstone format, for compatibility with older brokers.

const (
	// summaryName is the name under which the summary tombstone is stored. It is reserved, so no real topic has it.
	summaryName   = LogName
	maxTombstones = 512
)

// Predecessor returns the tombstone left by a deleted topic, so that a new topic of the same name can start at a
// higher version and leader epoch.
//
// Old tombstones are merged into one record to save space. If the name has no tombstone of its own, Predecessor
// returns that merged record, or nil if there is none.
func (i *Image) Predecessor(name string) *TopicRecord {
	return cmp.Or(i.deleted[name], i.deleted[summaryName])
}

// RecordsFor returns the metadata records to commit for a topic change. Deleting a topic writes a tombstone.
// Tombstones get increasing versions, so that the oldest can be found and pruned when there are too many.
func (i *Image) RecordsFor(change *TopicRecord) []Record {
	if !change.Deleted {
		return []Record{{Topic: change}}
	}
	deletion := *change
	versions := make([]int64, 0, len(i.deleted))
	for _, t := range i.deleted {
		deletion.Version, versions = max(deletion.Version, t.Version+1), append(versions, t.Version)
	}
	if len(versions) < maxTombstones {
		return []Record{{Topic: &deletion}}
	}
	slices.Sort(versions)
	summary := TopicRecord{
		Name: summaryName, ID: change.ID, Partitions: 1, Partitioner: change.Partitioner, Deleted: true, Version: versions[len(versions)-maxTombstones/2],
	}
	if old := i.deleted[summaryName]; old != nil {
		summary.Version = max(summary.Version, old.Version)
	}
	for _, t := range i.deleted {
		if t.Version <= summary.Version {
			summary.Epoch = max(summary.Epoch, t.Epoch)
		}
	}
	return []Record{{Topic: &deletion}, {Topic: &summary}}
}

// pruneDeleted drops the oldest tombstones of deleted topics, up to the version of the summary record that replaces
// them.
func (i *Image) pruneDeleted() {
	summary, kept := i.deleted[summaryName], map[string]*TopicRecord{}
	for name, t := range i.deleted {
		if summary == nil || t == summary || t.Version > summary.Version {
			kept[name] = t
		}
	}
	i.deleted = kept
}

// prunedDeletions returns a deletion record for each topic that exists in this image but has left no trace in
// newImage. Such a topic was deleted, and its tombstone has since been pruned.
func (i *Image) prunedDeletions(newImage *Image) (out []Record) {
	if summary := newImage.deleted[summaryName]; summary == nil || summary == i.deleted[summaryName] {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(i.topics)) {
		if newImage.topics[name] == nil && newImage.deleted[name] == nil {
			r := i.topics[name].Record()
			r.Deleted, r.Version = true, r.Version+1
			out = append(out, Record{Topic: r})
		}
	}
	return out
}
