package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"logbook/engine/client"
	"logbook/engine/wire"
)

// topicName extracts the topic name from an unknown_topic error.
var topicName = regexp.MustCompile(`topic "([^"]+)"`)

func isUnknownTopic(err error) bool {
	we, ok := errors.AsType[*wire.Error](err)
	return ok && we.Code == wire.UnknownTopic
}

// suggestionTimeout limits the lookup of existing names. A broker has just responded, so it expires only if another broker
// is down or the machine stalls.
const suggestionTimeout = 5 * time.Second

// suggestName adds the closest existing name to an unknown topic or unknown group error, unless the command deletes.
func (o *globalFlags) suggestName(c *client.Client, err error) error {
	if g, ok := errors.AsType[*unknownGroupError](err); ok && g.near == "" && !o.deleting {
		ctx, cancel := context.WithTimeout(context.Background(), suggestionTimeout)
		defer cancel()
		if names, gerr := c.Groups(ctx); gerr == nil {
			g.near = closestName(g.name, names)
		}
		return err
	}
	we, ok := errors.AsType[*wire.Error](err)
	if _, done := errors.AsType[*hintedError](err); !ok || done || we.Code != wire.UnknownTopic {
		return err
	}
	typed := topicName.FindStringSubmatch(we.Message)
	if typed == nil {
		return err
	}
	annotated := *we
	// Remove the broker's advice to create the topic, which makes no sense for commands such as "topic delete".
	annotated.Message = strings.TrimSuffix(we.Message, "; create it first")
	if o.deleting {
		return &annotated
	}

	ctx, cancel := context.WithTimeout(context.Background(), suggestionTimeout)
	defer cancel()
	if m, merr := c.Metadata(ctx); merr == nil {
		var names []string
		for _, t := range m.Topics {
			if !t.Internal {
				names = append(names, t.Name)
			}
		}
		if near := closestName(typed[1], names); near != "" && near != typed[1] {
			annotated.Message += fmt.Sprintf("; did you mean %s?", near)
		}
	}
	return &annotated
}
