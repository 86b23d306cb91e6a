package kafkaclient

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
)

func (t *transport) ShareGroups(ctx context.Context) ([]string, error) {
	all, err := t.listGroups(ctx)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all.Groups(), func(name string) bool { return !strings.EqualFold(all[name].GroupType, "share") }), nil
}

// listGroups asks every broker for its groups, and retries while a coordinator fails over.
func (t *transport) listGroups(ctx context.Context) (kadm.ListedGroups, error) {
	return retry(ctx, t, func(ctx context.Context) (kadm.ListedGroups, error) {
		all, err := t.admin.ListGroups(ctx)
		if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok && len(shards.Errs) > 0 {
			err = shards.Errs[0].Err
		}
		return all, convertError(err)
	})
}
