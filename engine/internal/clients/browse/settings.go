package browse

import (
	"context"
	"errors"

	"logbook/engine/failure"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

// Settings returns a topic's effective settings. It falls back to the topic-level overrides if the broker does not
// report effective settings or the caller may not describe configs.
func Settings(ctx context.Context, c *stream.Client, name string) (topic.Settings, error) {
	config, err := c.TopicConfig(ctx, name)
	if e, ok := errors.AsType[*failure.Error](err); ok && e.Code == failure.Unauthorized {
		t, err := c.Topic(ctx, name)
		if err != nil {
			return nil, err
		}
		return t.Settings(), nil
	}
	if len(config.Effective) == 0 {
		return config.Overrides, err
	}
	return config.Effective, err
}

// MaxKeyBytes returns the size limit of a key, or 0 if only the batch size limits it, as over the Kafka protocol.
func MaxKeyBytes(c *stream.Client) int { return c.Transport().Traits().MaxKeyBytes }
