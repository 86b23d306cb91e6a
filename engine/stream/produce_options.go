package stream

import (
	"context"

	"logbook/engine/record"
)

type copyingKey struct{}

// Copying returns a context that marks writes as copies from another log. Such writes are exempt from the topic's
// timestamp and size limits.
func Copying(ctx context.Context) context.Context { return context.WithValue(ctx, copyingKey{}, true) }

// IsCopying reports whether ctx derives from Copying. It is meant for Transport implementations.
func IsCopying(ctx context.Context) bool { return ctx.Value(copyingKey{}) != nil }

type compressionKey struct{}

// WithCompression returns a context under which TopicHandle.Append, AppendTo and Transport.Produce compress batches
// with codec. A topic's compression.type takes precedence. Codecs other than gzip need package record/compression.
func WithCompression(ctx context.Context, codec record.Compression) context.Context {
	return context.WithValue(ctx, compressionKey{}, codec)
}

// CompressionFrom returns the codec given to WithCompression, or record.None.
func CompressionFrom(ctx context.Context) record.Compression {
	codec, _ := ctx.Value(compressionKey{}).(record.Compression)
	return codec
}
