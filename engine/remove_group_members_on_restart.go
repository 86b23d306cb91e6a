package engine

import (
	"context"
	"errors"

	"logbook/engine/failure"
	"logbook/engine/stream"
)

// removeStaleMembers removes the group members left by a previous process, so that rebalances need not wait for their
// sessions to expire. Those members are certainly gone, because only one process can open the directory at a time.
func (l *localTransport) removeStaleMembers(ctx context.Context) error {
	groups, err := l.Groups(ctx) // waits until the coordinator has loaded its state
	if err != nil {
		return err
	}
	var errs []error
	for _, name := range groups {
		errs = append(errs, l.removeMembers(ctx, name))
	}
	return errors.Join(errs...)
}

func (l *localTransport) removeMembers(ctx context.Context, group string) error {
	g, err := l.DescribeGroup(ctx, group)
	if err != nil {
		return err
	}
	for id := range g.Members {
		err := l.Leave(ctx, group, stream.Membership{Member: id})
		if e, ok := errors.AsType[*failure.Error](err); err != nil && (!ok || e.Code != failure.UnknownMember) {
			return err
		}
	}
	return nil
}
