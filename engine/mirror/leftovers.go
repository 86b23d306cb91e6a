package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"logbook/engine/failure"
	"logbook/engine/internal/schedule"
	"logbook/engine/stream"
	"logbook/internal/shell"
)

// A leftover is a position that a group has in the target, but not in the source. If the source has
// deleted it, or it has expired there, the group could skip records after a restore. But it may
// instead belong to a group that reads only the target. So the copy deletes it only if the target
// can tell that an earlier copy stored it, as a directory can.

// checkLeftovers fails if a selected group has a leftover in a topic that the copy may not delete.
func (t *copyJob) checkLeftovers(ctx context.Context, tc *topicCopy) error {
	if tc.created {
		return nil
	}
	if t.leftovers == nil {
		found, err := t.findLeftovers(ctx)
		if err != nil {
			return fmt.Errorf("cannot compare its committed offsets with the target's: %w", err)
		}
		t.leftovers = found
	}

	var errs []error
	for _, group := range slices.Sorted(maps.Keys(t.leftovers[tc.name])) {
		if deleted, err := t.deleteCopied(ctx, group, tc.name); deleted || err != nil {
			errs = append(errs, err)
			continue
		}
		errs = append(errs, fmt.Errorf("group %[1]q has offsets in the target that it lacks in the source; "+
			"if it reads the target, keep them with `--skip-group %[2]s`; "+
			"if they were deleted or have expired in the source, they could make it skip records, so "+
			"run `logbook group delete-offsets %[2]s %[3]s` with the target's address as -b, and copy again",
			group, shell.Quote(group), tc.name))
	}
	return errors.Join(errs...)
}

// deleteCopied deletes a group's leftovers in a topic, if a copy stored all its offsets there.
func (t *copyJob) deleteCopied(ctx context.Context, group, topic string) (bool, error) {
	copied, err := t.copiedOffsets(ctx, group)
	maps.DeleteFunc(copied, func(p stream.Partition, _ bool) bool { return p.Topic != topic })
	if err != nil || len(copied) == 0 || slices.Contains(slices.Collect(maps.Values(copied)), false) {
		return false, err
	}

	if err := t.to.Transport().Traits().DeleteCopied(ctx, group, t.leftovers[topic][group]); err != nil {
		return false, fmt.Errorf("deleting the offsets of group %q, which the source no longer has: %w", group, err)
	}
	t.warn("group %q no longer has offsets for %d of the partitions of %s in the source, so they were "+
		"deleted in the target", group, len(t.leftovers[topic][group]), topic)
	return true, nil
}

// copiedOffsets returns, for each partition in which a group has an offset in the target, whether a
// copy stored it. It returns nil if the target cannot tell.
func (t *copyJob) copiedOffsets(ctx context.Context, group string) (map[stream.Partition]bool, error) {
	if lookUp := t.to.Transport().Traits().CopiedOffsets; lookUp != nil {
		return lookUp(ctx, group)
	}
	return nil, nil
}

// leftovers holds the partitions that have a leftover, by topic and then by group.
type leftovers map[string]map[string][]stream.Partition

func (t *copyJob) findLeftovers(ctx context.Context) (leftovers, error) {
	found := leftovers{}
	source, err := listGroups(ctx, t.from)
	if err != nil {
		return found, nil // fetchGroups has reported it
	}
	target, err := listGroups(ctx, t.to)
	if err != nil {
		return found, unlessUnauthorized(err)
	}

	names := slices.DeleteFunc(slices.Clone(target.all), func(name string) bool {
		skipped := t.opt.SkipShareGroups && (source.isShare(name) || target.isShare(name))
		return skipped || !t.opt.includesGroup(name)
	})
	partitions := make([][]stream.Partition, len(names))
	err = schedule.Each(len(names), groupConcurrency, func(i int) error {
		there, err := target.positions(ctx, names[i])
		if err != nil || len(there) == 0 {
			return unlessUnauthorized(err)
		}
		here, err := source.positions(ctx, names[i])
		if err != nil {
			return unlessUnauthorized(err)
		}

		for p := range there {
			if _, ok := here[p]; !ok {
				partitions[i] = append(partitions[i], p)
			}
		}
		return nil
	})

	for i, group := range names {
		for _, p := range partitions[i] {
			if found[p.Topic] == nil {
				found[p.Topic] = map[string][]stream.Partition{}
			}
			found[p.Topic][group] = append(found[p.Topic][group], p)
		}
	}
	return found, err
}

// unlessUnauthorized drops the error for a group that the copy may not see, and so has not copied.
func unlessUnauthorized(err error) error {
	if hasCode(err, failure.Unauthorized) {
		return nil
	}
	return err
}

// groupList holds the sorted names of a log's groups.
type groupList struct {
	log         stream.Transport
	all, shares []string
}

func listGroups(ctx context.Context, log *stream.Client) (groupList, error) {
	names, err := log.Groups(ctx)
	if err != nil {
		return groupList{}, err
	}
	shares, err := log.Transport().ShareGroups(ctx)
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(names, shares))))
	return groupList{log: log.Transport(), all: all, shares: shares}, err
}

func (l groupList) isShare(group string) bool { return slices.Contains(l.shares, group) }

// positions returns a group's committed offsets, or a share group's start offsets.
func (l groupList) positions(ctx context.Context, group string) (map[stream.Partition]int64, error) {
	if _, exists := slices.BinarySearch(l.all, group); !exists {
		return nil, nil
	}
	if l.isShare(group) {
		return l.log.ShareOffsets(ctx, group)
	}
	return l.log.Committed(ctx, group)
}
