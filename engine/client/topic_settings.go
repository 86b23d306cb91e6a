package client

import (
	"context"

	"logbook/engine/topic"
	"logbook/engine/wire"
)

// EffectiveSettings returns the settings in effect for a topic, including inherited ones, sorted by name.
//
// Errors: wire.UnknownTopic, and those listed on the Client type.
func (c *Client) EffectiveSettings(ctx context.Context, name string) ([]topic.EffectiveSetting, error) {
	m, err := retry[wire.MetadataReply](ctx, c, c.anyBroker(), "metadata", wire.Metadata{Topics: []string{name}, EffectiveSettings: true}, 0)
	if err != nil || len(m.Topics) == 0 {
		return nil, err
	}
	return m.Topics[0].Effective, nil
}
