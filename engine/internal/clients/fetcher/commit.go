package fetcher

import (
	"context"

	"logbook/engine/topic"
)

type identitiesKey struct{}

// WithIdentities returns a context under which a transport commits offsets only to the topics in
// which they were read. Otherwise the commit fails with fault.StaleCommit.
func WithIdentities(ctx context.Context, read map[topic.Partition]Identity) context.Context {
	return context.WithValue(ctx, identitiesKey{}, read)
}

// Identities returns the map that WithIdentities was given, or nil.
func Identities(ctx context.Context) map[topic.Partition]Identity {
	read, _ := ctx.Value(identitiesKey{}).(map[topic.Partition]Identity)
	return read
}

// Epochs returns the leader epochs of Identities.
func Epochs(ctx context.Context) map[topic.Partition]int32 {
	epochs := map[topic.Partition]int32{}
	for p, identity := range Identities(ctx) {
		epochs[p] = identity.epoch
	}
	return epochs
}
