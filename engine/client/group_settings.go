package client

import (
	"context"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/topic"
	"logbook/engine/wire"
)

func (t *transport) GroupSettings(ctx context.Context) (map[string]topic.Settings, error) {
	listed, err := t.listGroupSettings(ctx, t.c.anyBroker())
	if err != nil {
		return nil, err
	}

	all := map[string]topic.Settings{}
	for _, g := range listed.Groups {
		all[g.Group] = g.Settings
	}
	if listed.Hidden {
		return all, &failure.Error{
			Code: failure.Unauthorized, Message: "the user may not describe the configs of every group",
		}
	}
	return all, nil
}

func (t *transport) listGroupSettings(ctx context.Context, from destination) (*wire.GroupSettings, error) {
	m, err := retry[wire.MetadataReply](ctx, t.c, from, "metadata", wire.Metadata{GroupSettings: true}, 0)
	if err != nil {
		return nil, convertError(err)
	}
	if m.GroupSettings == nil {
		return nil, fault.BadRequest("a broker of release 1.6 or earlier has the settings of groups " +
			"only on its Kafka port; upgrade it, or connect to kafka://HOST:PORT")
	}
	return m.GroupSettings, nil
}

func (t *transport) SetGroupSettings(ctx context.Context, group string, settings topic.Settings) error {
	if len(settings) == 0 {
		return nil
	}

	// Ask the broker that will get the change, because an earlier release would ignore it.
	if _, err := t.listGroupSettings(ctx, t.c.coordinator(group)); err != nil {
		return err
	}
	q := wire.CommitOffsets{Group: group, Reset: true, Settings: settings}
	_, err := retry[wire.Empty](ctx, t.c, t.c.coordinator(group), "commit_offsets", q, 0)
	return convertError(err)
}
