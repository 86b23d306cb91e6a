package fetcher

import "context"

type sharedBuffersKey struct{}

// WithSharedBuffers returns a context under which a transport need not copy each fetched record
// out of its response. The records stay valid, but any one of them retains the whole response. A
// member that joins a group with this context fetches in the same way.
func WithSharedBuffers(ctx context.Context) context.Context {
	return context.WithValue(ctx, sharedBuffersKey{}, true)
}

// SharesBuffers reports whether ctx derives from WithSharedBuffers.
func SharesBuffers(ctx context.Context) bool { return ctx.Value(sharedBuffersKey{}) != nil }
