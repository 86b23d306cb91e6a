package mirror_test

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/mirror"
	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

var compact = topic.Settings{"cleanup.policy": "compact"}

// appendPairs appends a compressed record for each word, such as a=1. "a=" is a tombstone.
func appendPairs(t *testing.T, log *stream.Client, name, pairs string) {
	t.Helper()
	h, err := log.Topic(t.Context(), name)
	require.NoError(t, err)
	for pair := range strings.FieldsSeq(pairs) {
		key, value, _ := strings.Cut(pair, "=")
		r := record.Record{Key: []byte(key)}
		if value != "" {
			r.Value = []byte(value)
		}
		_, err := h.AppendTo(stream.WithCompression(t.Context(), record.Gzip), 0, r)
		require.NoError(t, err)
	}
}

// without returns a view of a log from which compaction has removed the given offsets.
func without(log *stream.Client, offsets ...int64) *stream.Client {
	gone := func(r record.Record) bool { return slices.Contains(offsets, r.Offset) }
	return stream.New(&filteringTransport{Transport: log.Transport(), gone: gone})
}

func endOffset(t *testing.T, log *stream.Client, name string) int64 {
	t.Helper()
	end, err := log.Transport().Offset(t.Context(), stream.Partition{Topic: name}, stream.Latest, time.Time{})
	require.NoError(t, err)
	return end
}

// Compaction has removed the source's records at the offsets of the target's last ones.
func TestTailThatTheSourceLacks(t *testing.T) {
	t.Parallel()
	forEachTarget(t, func(t *testing.T, target *opener.Log) {
		for name, c := range map[string]struct {
			client string
			gone   []int64
		}{
			"a copy's, partly compacted": {"", []int64{2, 3, 4}},
			"a copy's, wholly compacted": {"", []int64{0, 1, 2, 3, 4}},
			"a client's new value":       {"c=client", []int64{2, 3, 4}},
			"a client's own key":         {"mine=client", []int64{2, 3, 4}},
			"a client's deletion":        {"c=", []int64{2, 3, 4}},
			"a client's, nothing shared": {"c=client", []int64{0, 1, 2, 3, 4}},
		} {
			source := directory(t).Client
			id := createTopic(t, source, rand.Text(), compact).Name()
			defer target.DeleteTopic(t.Context(), id)
			appendPairs(t, source, id, "a=1 b=1 c=1")
			copyAndVerify(t, source, target.Client, id)

			appendPairs(t, target.Client, id, c.client)
			appendPairs(t, source, id, "c=2 c=3 a=4 b=4 c=4")
			if c.client == "" {
				copyAndVerify(t, without(source, c.gone...), target.Client, id)
				continue
			}

			_, err := mirror.Copy(t.Context(), without(source, c.gone...), target.Client, mirror.Options{})
			require.ErrorAs(t, err, new(*mirror.ConflictError), name)
			assert.EqualValues(t, 4, endOffset(t, target.Client, id), name)
		}
	})
}

// A client writes between two batches of a copy. The copy stops before the second batch if it can
// see the client's record by then. In any case, the next copy leaves the client's key alone.
func TestClientWritesDuringACopy(t *testing.T) {
	t.Parallel()
	for name, racing := range map[string]bool{"between batches": false, "during a batch": true} {
		source, target := directory(t).Client, directory(t).Client
		h := createTopic(t, source, "t", compact)
		appendPairs(t, source, "t", "a=1")
		_, err := h.Append(t.Context(), record.Record{Key: []byte("b"), Value: []byte("uncompressed")})
		require.NoError(t, err)

		batches := 0
		_, err = mirror.Copy(t.Context(), onePerFetch(source), intercept(target,
			func(ctx context.Context, write writeFunc) (stream.Appended, error) {
				batches++
				if racing && batches == 2 {
					appendPairs(t, target, "t", "mine=client")
				}
				at, err := write(ctx)
				if !racing {
					appendPairs(t, target, "t", "mine=client")
				}
				return at, err
			}), mirror.Options{})
		require.ErrorAs(t, err, new(*mirror.ConflictError), name)
		assert.Equal(t, racing, batches == 2, name)

		end := endOffset(t, target, "t")
		appendPairs(t, source, "t", "c=1 c=2 c=3 c=4")
		_, err = mirror.Copy(t.Context(), without(source, 2, 3, 4), target, mirror.Options{})
		require.ErrorAs(t, err, new(*mirror.ConflictError), name)
		assert.Equal(t, end, endOffset(t, target, "t"), name)
	}
}

type smallFetches struct{ stream.Transport }

func (s smallFetches) Fetch(ctx context.Context, q stream.Fetch) (stream.Fetched, error) {
	q.MaxBytes = 1
	return s.Transport.Fetch(ctx, q)
}

func onePerFetch(log *stream.Client) *stream.Client { return stream.New(smallFetches{log.Transport()}) }

// Release 1.3 did not mark its batches. Its copy can be refreshed while the source has its last record.
func TestUnmarkedCopyIsRefreshed(t *testing.T) {
	t.Parallel()
	source, target := directory(t).Client, directory(t).Client
	createTopic(t, source, "t", compact)
	appendPairs(t, source, "t", "a=1 b=1")
	copyAndVerify(t, source, withoutNumbering(t, target), "t")

	appendPairs(t, source, "t", "a=2")
	copyAndVerify(t, without(source, 0), target, "t")
	appendPairs(t, source, "t", "a=3")
	copyAndVerify(t, without(source, 0, 2), target, "t")
}
