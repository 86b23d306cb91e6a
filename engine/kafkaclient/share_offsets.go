package kafkaclient

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/commitguard"
	"logbook/engine/stream"
)

// ShareOffsets returns a share group's start offsets. It fails with failure.BadRequest if the cluster
// could not set them.
func (t *transport) ShareOffsets(ctx context.Context, name string) (map[stream.Partition]int64, error) {
	if ok, err := t.supports(ctx, kmsg.AlterShareGroupOffsets); !ok {
		return nil, cmp.Or(err, badRequest("the cluster cannot set the offsets of share groups"))
	}
	return retry(ctx, t, func(ctx context.Context) (map[stream.Partition]int64, error) {
		g, err := describeShareGroup(ctx, t.admin, name)
		if errors.Is(err, kerr.GroupIDNotFound) {
			return nil, nil
		}
		return g.startOffsets, convertError(cmp.Or(err, g.unread))
	})
}

// SetShareOffsets sets the start offsets of a share group without members, and creates the group if necessary.
func (t *transport) SetShareOffsets(ctx context.Context, name string, offsets map[stream.Partition]int64) error {
	if err := commitguard.ForBrokers(t.opt.Brokers).Check(); err != nil {
		return err
	}
	var q kadm.Offsets
	for p, offset := range offsets {
		q.AddOffset(p.Topic, int32(p.ID), offset, -1)
	}
	_, err := retry(ctx, t, func(ctx context.Context) (struct{}, error) {
		r, err := t.admin.AlterShareGroupOffsets(ctx, name, q)
		if err == nil {
			err = r.Error()
		}
		if errors.Is(err, kerr.GroupIDNotFound) {
			return struct{}{}, withDetail(err, "if a consumer group has this name, delete it")
		}
		return struct{}{}, convertError(err)
	})
	return err
}
