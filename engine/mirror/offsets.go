package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"

	"logbook/engine/failure"
	"logbook/engine/internal/offsets"
	"logbook/engine/internal/schedule"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// groupOffsets holds committed offsets by group.
type groupOffsets map[string]map[stream.Partition]int64

func fetchGroupOffsets(ctx context.Context, from *stream.Client, topics, groups []string, errs *errorCollector) (groupOffsets, error) {
	if len(groups) == 0 {
		var err error
		if groups, err = from.Groups(ctx); err != nil {
			if errs.addError(ctx, fmt.Errorf("mirror: cannot list groups, so committed offsets are not copied: %w", err)) {
				return nil, errs.err()
			}
			return nil, nil
		}
	}
	copied := map[string]bool{}
	for _, name := range topics {
		copied[name] = true
	}
	found := make([]map[stream.Partition]int64, len(groups))
	if forEachGroup(groups, func(i int) (err error) {
		found[i], err = from.Transport().Committed(ctx, groups[i])
		maps.DeleteFunc(found[i], func(p stream.Partition, _ int64) bool { return !copied[p.Topic] })
		return err
	}, func(i int, err error) bool {
		return errs.addError(ctx, fmt.Errorf("mirror: reading the committed offsets of group %q: %w", groups[i], err))
	}) {
		return nil, errs.err()
	}
	out := groupOffsets{}
	for i, name := range groups {
		if len(found[i]) > 0 {
			out[name] = found[i]
		}
	}
	return out, nil
}

// shareGroupLister is implemented by transports whose log can have share groups (KIP-932).
type shareGroupLister interface {
	ShareGroups(ctx context.Context) ([]string, error)
}

// shareOffsetStore is implemented by the Kafka transport. Kafka keeps a share group's start offsets apart from committed
// offsets, and a commit would create a consumer group whose name the share consumers could then not use.
type shareOffsetStore interface {
	ShareOffsets(ctx context.Context, group string) (map[stream.Partition]int64, error)
	SetShareOffsets(ctx context.Context, group string, offsets map[stream.Partition]int64) error
}

// listShareGroups returns the source's share groups. Logbook's own transports report a share group's start offsets as
// committed offsets, which are copied. The Kafka protocol does not.
func (t *copyJob) listShareGroups(ctx context.Context) []string {
	source, ok := t.from.Transport().(shareGroupLister)
	if !ok {
		return nil
	}
	names, err := source.ShareGroups(ctx)
	if err != nil {
		t.warn("cannot check the source for share groups, which are not copied: %v", err)
		return nil
	}
	if len(t.opt.Groups) > 0 {
		names = slices.DeleteFunc(names, func(name string) bool { return !slices.Contains(t.opt.Groups, name) })
	}
	return names
}

// groupConcurrency is the number of groups read or committed in parallel.
const groupConcurrency = 16

// forEachGroup calls fn concurrently for each group and passes errors to onError. If onError returns true,
// forEachGroup stops and returns true.
func forEachGroup(groups []string, fn func(i int) error, onError func(i int, err error) (aborted bool)) bool {
	return schedule.Each(len(groups), groupConcurrency, func(i int) error {
		if err := fn(i); err != nil && onError(i, err) {
			return err
		}
		return nil
	}) != nil
}

// storeOffsets translates the groups' offsets and stores them in the target. It warns about each share group.
func (t *copyJob) storeOffsets(ctx context.Context, o groupOffsets, shareGroups []string, copies []*partitionCopy) []Offset {
	const advice = "in the target, " + offsets.ShareGroupAdvice
	const notCopied = "is not copied, so its consumers would skip the records that are waiting for them"
	for _, name := range shareGroups {
		if len(o[name]) == 0 {
			t.warn("share group %q %s; %s", name, notCopied, advice)
		}
	}
	of := make(map[stream.Partition]*partitionCopy, len(copies))
	for _, c := range copies {
		of[c.p] = c
	}
	groups := slices.Sorted(maps.Keys(o))
	moved := make([][]Offset, len(groups))
	forEachGroup(groups, func(i int) (err error) {
		name, get, set := groups[i], t.to.Transport().Committed, t.to.SetOffsets
		shared := slices.Contains(shareGroups, name)
		store, apart := t.to.Transport().(shareOffsetStore)
		if shared && apart {
			get, set = store.ShareOffsets, store.SetShareOffsets
		}
		moved[i], err = o.storeGroup(ctx, name, of, get, set)
		switch {
		case shared && err == nil:
			t.warn("share group %q is copied with its start offsets, but without its delivery counts and the acknowledgements after those offsets", name)
		case shared && apart && (hasCode(err, failure.BadRequest) || hasCode(err, failure.Unauthorized)):
			t.warn("share group %q %s: %v; %s", name, notCopied, err, advice)
			return nil
		case shared && apart && errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil:
			// Not wrapped: a timeout would be reported as an unreachable broker.
			return fmt.Errorf("the target's share coordinator is not available: %v; check that Kafka's "+
				"share.coordinator.state.topic.replication.factor (default 3) and share.coordinator.state.topic.min.isr "+
				"(default 2) do not exceed the number of running brokers, and %s", err, resumeAdvice)
		}
		return err
	}, func(i int, err error) bool {
		return t.errs.addError(ctx, fmt.Errorf("mirror: committing the offsets of group %q: %w", groups[i], err))
	})
	return slices.Concat(moved...)
}

// storeGroup stores one group's offsets with the target's get and put. It never moves the group backward.
func (o groupOffsets) storeGroup(
	ctx context.Context, name string, copies map[stream.Partition]*partitionCopy,
	get func(context.Context, string) (map[stream.Partition]int64, error), put func(context.Context, string, map[stream.Partition]int64) error,
) (out []Offset, err error) {
	there, err := get(ctx, name)
	if err != nil {
		return nil, err
	}
	set := map[stream.Partition]int64{}
	for _, p := range slices.SortedFunc(maps.Keys(o[name]), stream.Partition.Compare) {
		c := copies[p]
		if c == nil {
			continue
		}
		from := o[name][p]
		at, err := c.translate(ctx, from)
		if err != nil {
			return nil, err
		}
		if before, ok := there[p]; ok && before >= at {
			at = before
		} else {
			set[p] = at
		}
		out = append(out, Offset{Group: name, Partition: p, From: from, To: at})
	}
	if len(set) == 0 {
		return out, nil
	}
	if err := put(ctx, name, set); err != nil {
		return nil, err
	}
	return out, nil
}

// translate converts a committed offset in the source partition to the equivalent offset in the target. If the source
// has deleted records since they were copied, the result may be too low. It is never too high, so a consumer may
// reread records but does not skip any.
func (c *partitionCopy) translate(ctx context.Context, offset int64) (int64, error) {
	// Each pair is a known mapping from a source offset to a target offset. Add one for the point that the copy has
	// reached.
	pairs := append(slices.Clip(c.pairs), offsetPair{c.next, c.targetEnd})
	i := sort.Search(len(pairs), func(i int) bool { return pairs[i].source > offset })
	at := int64(0)
	// Get a lower bound from the next known mapping. For example, if source offset 100 maps to target offset 80, then
	// source offset 95 maps to at least 75.
	if i < len(pairs) {
		at = max(0, pairs[i].target-(pairs[i].source-offset))
	}
	if i == 0 {
		return at, nil
	}
	before := pairs[i-1]
	_, err := scan(ctx, c.from, c.p, before.source, offset, func(record.Record) error { before.target++; return nil })
	return max(at, before.target), err
}
