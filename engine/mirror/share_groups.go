package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"logbook/engine/stream"
)

const skipSharesAdvice = "to copy without the share groups, whose consumers then skip " +
	"the records that are waiting for them, use --skip-share-groups"

// fetchShareGroups returns the start offsets that the named groups have in the given topics. It
// fails unless the target supports share groups.
func (t *copyJob) fetchShareGroups(
	ctx context.Context, names []string, topics map[string]bool,
) (groupOffsets, error) {
	out := groupOffsets{}
	for _, name := range names {
		offsets, err := t.from.Transport().ShareOffsets(ctx, name)
		if err != nil {
			return nil, fmt.Errorf("mirror: cannot read the positions of share group %q: %w; %s",
				name, err, skipSharesAdvice)
		}

		keepTopics(offsets, topics)
		if len(offsets) == 0 {
			continue
		}
		if _, err := t.to.Transport().ShareOffsets(ctx, name); err != nil {
			return nil, fmt.Errorf("mirror: the target cannot store share group %q: %w; %s",
				name, err, skipSharesAdvice)
		}
		out[name] = offsets
	}
	return out, nil
}

// storeShareGroups translates the share groups' start offsets and stores them in the target.
func (t *copyJob) storeShareGroups(
	ctx context.Context, groups groupOffsets, copies map[stream.Partition]*partitionCopy,
) []Offset {
	if len(groups) == 0 {
		return nil
	}
	existing, err := t.to.Transport().ShareGroups(ctx)
	if err != nil {
		t.errs.addError(ctx, fmt.Errorf("mirror: listing the target's share groups: %w", err))
		return nil
	}

	get := func(ctx context.Context, name string) (map[stream.Partition]int64, error) {
		if !slices.Contains(existing, name) { // equal offsets of a consumer group do not count
			return nil, nil
		}
		return t.to.Transport().ShareOffsets(ctx, name)
	}
	stored := t.storeGroups(ctx, groups, copies, get, t.setShareOffsets)

	for name := range groups {
		if slices.ContainsFunc(stored, func(o Offset) bool { return o.Group == name }) {
			t.warn("share group %q is copied with its start offsets, but without its "+
				"delivery counts and the acknowledgements after those offsets", name)
		}
	}
	return stored
}

func (t *copyJob) setShareOffsets(
	ctx context.Context, name string, offsets map[stream.Partition]int64,
) error {
	err := t.to.Transport().SetShareOffsets(ctx, name, offsets)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		// Not wrapped: a timeout would be reported as an unreachable broker.
		return fmt.Errorf("the target's share coordinator is not available: %v; check that Kafka's "+
			"share.coordinator.state.topic.replication.factor (default 3) and "+
			"share.coordinator.state.topic.min.isr (default 2) do not exceed the number of "+
			"running brokers, and %s", err, resumeAdvice)
	}
	return err
}
