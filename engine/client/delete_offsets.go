package client

import (
	"context"

	"logbook/engine/wire"
)

// DeleteOffsets deletes a group's committed offsets in one topic.
func (t *transport) DeleteOffsets(ctx context.Context, group, topic string) error {
	_, err := retry[wire.Empty](ctx, t.c, t.c.coordinator(group), "delete_offsets", wire.DeleteOffsets{Group: group, Topic: topic}, 0)
	return convertError(err)
}
