package kafkaclient

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"logbook/engine/internal/commitguard"
)

// DeleteOffsets deletes a group's committed offsets in one topic.
func (t *transport) DeleteOffsets(ctx context.Context, group, topic string) error {
	if err := commitguard.ForBrokers(t.opt.Brokers).Check(); err != nil {
		return err
	}
	committed, err := t.Committed(ctx, group)
	if err != nil {
		return err
	}
	var partitions kadm.TopicsSet
	for p := range committed {
		if p.Topic == topic {
			partitions.Add(topic, int32(p.ID))
		}
	}
	if len(partitions) == 0 {
		return badRequest(fmt.Sprintf("group %q has no committed offsets in topic %q", group, topic))
	}
	results, err := t.admin.DeleteOffsets(ctx, group, partitions)
	return convertError(cmp.Or(err, results.Error()))
}
