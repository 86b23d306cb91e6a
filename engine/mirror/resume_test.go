package mirror_test

import (
	"context"
	"fmt"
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

// readValues returns the values in a single-partition topic.
func readValues(t *testing.T, log *opener.Log, name string) (out []string) {
	t.Helper()
	c, err := log.Consumer(t.Context(), stream.ConsumerOptions{ID: "values", Topic: name, Reset: stream.ResetToEarliest})
	require.NoError(t, err)
	for {
		records, err := c.Fetch(t.Context(), 1000)
		require.NoError(t, err)
		if len(records) == 0 {
			return out
		}
		for _, r := range records {
			out = append(out, string(r.Value))
		}
	}
}

// Mirroring resumes after the source has deleted some or all of the copied records.
func TestResumeAfterRetention(t *testing.T) {
	t.Parallel()
	for _, deleted := range []int64{4, 12} {
		src, dst := directory(t), directory(t)
		h, err := src.CreateTopic(t.Context(), "orders", 1, nil)
		require.NoError(t, err)
		written := 0
		write := func(n int) {
			for range n {
				_, err := h.AppendTo(t.Context(), 0, record.Record{Value: fmt.Append(nil, written)})
				require.NoError(t, err)
				written++
			}
		}
		var want []string
		for round := range 2 {
			write(10)
			_, err := mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{})
			require.NoError(t, err, "%d deleted, round %d", deleted, round)
			write(3)
			below := int64(13*round) + deleted
			_, err = src.DeleteRecords(t.Context(), "orders", 0, below)
			require.NoError(t, err)
			require.NoError(t, src.SetOffsets(t.Context(), "readers", map[stream.Partition]int64{{Topic: "orders"}: below + 1}))
			_, err = mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{})
			require.NoError(t, err, "%d deleted, round %d", deleted, round)
			for i := 13 * round; i < written; i++ {
				// The target should have each record that was still in the source when a copy ran.
				if i < 13*round+10 || int64(i) >= below {
					want = append(want, fmt.Sprint(i))
				}
			}
			got := readValues(t, dst, "orders")
			require.Equal(t, want, got, "%d deleted, round %d", deleted, round)
			at, ok, err := dst.Committed(t.Context(), "readers", "orders", 0)
			require.NoError(t, err)
			require.True(t, ok)
			next := slices.Index(append(got, fmt.Sprint(written)), fmt.Sprint(below+1))
			assert.EqualValues(t, next, at, "the group resumes at the same record: %d deleted, round %d", deleted, round)
		}
	}
}

// A failing topic or group is named in the error and does not stop the others.
func TestFailuresAreIsolated(t *testing.T) {
	src, dst := directory(t), directory(t)
	for _, name := range []string{"a", "b", "c"} {
		h, err := src.CreateTopic(t.Context(), name, 1, nil)
		require.NoError(t, err)
		_, err = h.AppendTo(t.Context(), 0, record.Record{Value: []byte(name), Timestamp: time.Unix(1, 0)})
		require.NoError(t, err)
	}
	for _, group := range []string{"first", "odd", "second"} {
		require.NoError(t, src.SetOffsets(t.Context(), group, map[stream.Partition]int64{{Topic: "a"}: 1, {Topic: "c"}: 1}))
	}
	_, err := dst.CreateTopic(t.Context(), "b", 7, nil)
	require.NoError(t, err)
	member, err := dst.JoinGroup(t.Context(), "odd", stream.MemberOptions{Topics: []string{"b"}})
	require.NoError(t, err)
	defer member.Close()

	report, err := mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{})
	require.ErrorContains(t, err, `topic "b": the topic has 1 partitions in the source and 7 in the target`)
	require.ErrorContains(t, err, `group "odd"`)
	assert.NotContains(t, err.Error(), "second")
	require.Len(t, report.Partitions, 2)
	assert.Equal(t, []string{"c"}, readValues(t, dst, "c"))
	for group, want := range map[string]bool{"first": true, "odd": false, "second": true} {
		_, ok, err := dst.Committed(t.Context(), group, "c", 0)
		require.NoError(t, err)
		assert.Equal(t, want, ok, group)
	}
}

// A copy resumes even if compaction has removed the last copied record from the source.
func TestResumeAfterCompaction(t *testing.T) {
	src, dst := directory(t), directory(t)
	h, err := src.Create(t.Context(), stream.Topic{Name: "places", Partitions: 1, Settings: topic.Settings{"cleanup.policy": "compact"}})
	require.NoError(t, err)
	for i := range 20 {
		_, err := h.AppendTo(t.Context(), 0, record.Record{Key: fmt.Append(nil, i%5), Value: fmt.Append(nil, i)})
		require.NoError(t, err)
	}
	_, err = mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{})
	require.NoError(t, err)
	compacted := &filteringTransport{
		Transport: src.Transport(), gone: func(r record.Record) bool { return r.Offset < 15 || string(r.Key) == "4" && r.Offset < 24 },
	}
	for i := 20; i < 25; i++ {
		_, err := h.AppendTo(t.Context(), 0, record.Record{Key: fmt.Append(nil, i%5), Value: fmt.Append(nil, i)})
		require.NoError(t, err)
	}
	_, err = mirror.Copy(t.Context(), stream.New(compacted), dst.Client, mirror.Options{})
	require.NoError(t, err)
	var want []string
	for i := range 25 {
		want = append(want, fmt.Sprint(i))
	}
	assert.Equal(t, want, readValues(t, dst, "places"))
}

// filteringTransport hides records to simulate compaction.
type filteringTransport struct {
	stream.Transport
	gone func(record.Record) bool
}

func (w *filteringTransport) Fetch(ctx context.Context, q stream.Fetch) (stream.Fetched, error) {
	f, err := w.Transport.Fetch(ctx, q)
	f.Records = slices.DeleteFunc(f.Records, w.gone)
	return f, err
}

// A copy fails instead of skipping source records, whatever the target holds. Each letter is a record.
func TestResumeNeedsEvidence(t *testing.T) {
	t.Parallel()
	letters := func(values string) (out []record.Record) {
		for _, v := range []byte(values) {
			out = append(out, record.Record{Key: []byte{v}, Value: []byte{v}, Timestamp: time.Unix(1e9, 0)})
		}
		return out
	}
	for name, c := range map[string]struct {
		source, target string
		policy         string
		resumes        bool
	}{
		"prefix":                          {"abcdefgh", "abc", "delete", true},
		"prefix with repetitions":         {"abababcd", "abab", "delete", true},
		"first batch twice":               {"abcdefgh", "abab", "delete", false},
		"first record twice":              {"abcdefgh", "aa", "delete", false},
		"later batch twice":               {"abcdefgh", "abcbc", "delete", false},
		"later batch twice, then more":    {"abcdefgh", "abcbcd", "delete", false},
		"repeated records in other order": {"uabbacde", "uabab", "delete", false},
		"foreign record first":            {"abcdefgh", "xab", "delete", false},
		"compacted, first batch twice":    {"abcdefgh", "abab", "compact", false},
		"compacted, later batch twice":    {"abcdefgh", "abcbc", "compact", false},
		"compacted, foreign record last":  {"abcdefgh", "abx", "compact", false},
	} {
		t.Run(name, func(t *testing.T) {
			src, dst := directory(t), directory(t)
			for log, values := range map[*opener.Log]string{src: c.source, dst: c.target} {
				_, err := createTopic(t, log.Client, "t", topic.Settings{"cleanup.policy": c.policy}).AppendTo(t.Context(), 0, letters(values)...)
				require.NoError(t, err)
			}
			_, err := mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{})
			got := strings.Join(readValues(t, dst, "t"), "")
			if c.resumes {
				require.NoError(t, err)
				assert.Equal(t, c.source, got)
			} else {
				require.ErrorAs(t, err, new(*mirror.ConflictError))
				assert.Equal(t, c.target, got)
			}
		})
	}
}

// An emptied target shows nothing of what was copied, so a copy skips only records that have expired.
func TestResumeIntoEmptiedTarget(t *testing.T) {
	t.Parallel()
	for age, resumes := range map[time.Duration]bool{time.Minute: false, 48 * time.Hour: true} {
		src, dst := directory(t), directory(t)
		h := createTopic(t, src.Client, "t", topic.Settings{"retention.ms": "1d"}, record.Record{Value: []byte("old"), Timestamp: time.Now().Add(-age)})
		copyAndVerify(t, src.Client, dst.Client, "t")
		_, err := dst.DeleteRecords(t.Context(), "t", 0, 1)
		require.NoError(t, err)
		_, err = h.Append(t.Context(), record.Record{Value: []byte("new")})
		require.NoError(t, err)
		_, err = mirror.Copy(t.Context(), src.Client, dst.Client, mirror.Options{})
		if resumes {
			require.NoError(t, err)
			assert.Equal(t, []string{"new"}, readValues(t, dst, "t"))
		} else {
			require.ErrorContains(t, err, "the target has deleted all its records")
		}
	}
}

// A source can gain old records, as when a missing segment is restored.
func TestResumeRefusesTargetWithoutEarlierRecords(t *testing.T) {
	t.Parallel()
	fill := func(values string) *opener.Log {
		log := directory(t)
		h, err := log.CreateTopic(t.Context(), "orders", 1, nil)
		require.NoError(t, err)
		for _, v := range values {
			_, err := h.AppendTo(t.Context(), 0, record.Record{Timestamp: time.Unix(int64(v), 0), Value: []byte{byte(v)}})
			require.NoError(t, err)
		}
		return log
	}

	for _, copied := range []string{"cdef", "cd", "abef"} {
		dst := directory(t)
		_, err := mirror.Copy(t.Context(), fill(copied).Client, dst.Client, mirror.Options{})
		require.NoError(t, err, copied)

		_, err = mirror.Copy(t.Context(), fill("abcdef").Client, dst.Client, mirror.Options{})
		require.ErrorAs(t, err, new(*mirror.ConflictError), copied)
		assert.ErrorContains(t, err, "the target lacks 2 earlier records", copied)
		assert.Len(t, readValues(t, dst, "orders"), len(copied))
	}
}
