package mirror_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/mirror"
	"logbook/engine/record"
	"logbook/engine/stream"
)

func TestOffsetsThatTheSourceHasDeleted(t *testing.T) {
	t.Parallel()
	a, b := stream.Partition{Topic: "a"}, stream.Partition{Topic: "b"}
	for _, kind := range []string{"consumer", "share"} {
		for _, deleted := range []string{"offsets", "group"} {
			t.Run(kind+" "+deleted, func(t *testing.T) {
				ctx, from, to := t.Context(), directory(t), directory(t)
				h := createTopic(t, from.Client, "a", nil, record.Record{})
				createTopic(t, from.Client, "b", nil, record.Record{})
				set := from.SetOffsets
				if kind == "share" {
					set = from.Transport().SetShareOffsets
				}
				require.NoError(t, set(ctx, "g", map[stream.Partition]int64{a: 1}))
				require.NoError(t, from.SetOffsets(ctx, "other", map[stream.Partition]int64{b: 1}))
				_, err := mirror.Copy(ctx, from.Client, to.Client, mirror.Options{})
				require.NoError(t, err)

				if kind == "consumer" { // the copy cannot tell who has stored this offset
					require.NoError(t, to.SetOffsets(ctx, "g", map[stream.Partition]int64{a: 1}))
				}
				if deleted == "group" {
					require.NoError(t, from.DeleteGroup(ctx, "g"))
				} else {
					require.NoError(t, from.Transport().DeleteOffsets(ctx, "g", "a"))
				}
				_, err = h.Append(ctx, record.Record{})
				require.NoError(t, err)

				report, err := mirror.Copy(ctx, from.Client, to.Client, mirror.Options{})
				require.ErrorContains(t, err, "logbook group delete-offsets g a")
				assert.Equal(t, []mirror.Partition{{Topic: "b", Records: 1, Before: 1}}, report.Partitions)

				report, err = mirror.Copy(ctx, from.Client, to.Client, mirror.Options{Groups: []string{"other"}})
				require.NoError(t, err)
				assert.Equal(t, mirror.Partition{Topic: "a", Records: 2, Before: 1}, report.Partitions[0])

				require.NoError(t, to.Transport().DeleteOffsets(ctx, "g", "a"))
				_, err = mirror.Copy(ctx, from.Client, to.Client, mirror.Options{})
				require.NoError(t, err)
			})
		}
	}
}

// An expiry deletes offsets as a command does.
func TestRefreshDeletesTheOffsetsThatItHadCopied(t *testing.T) {
	t.Parallel()
	a, b := stream.Partition{Topic: "a"}, stream.Partition{Topic: "b"}
	ctx, from, to := t.Context(), directory(t), directory(t)
	h := createTopic(t, from.Client, "a", nil, record.Record{})
	createTopic(t, from.Client, "b", nil, record.Record{})
	for _, group := range []string{"g", "copied by 1.7"} {
		require.NoError(t, from.SetOffsets(ctx, group, map[stream.Partition]int64{a: 1, b: 1}))
	}
	refresh := func() mirror.Report {
		report, err := mirror.Copy(ctx, from.Client, to.Client, mirror.Options{})
		require.NoError(t, err)
		return report
	}
	refresh()
	require.NoError(t, to.SetOffsets(ctx, "copied by 1.7", map[stream.Partition]int64{a: 1, b: 1}))
	refresh()

	require.NoError(t, from.Transport().DeleteOffsets(ctx, "g", "a"))
	require.NoError(t, from.DeleteGroup(ctx, "copied by 1.7"))
	_, err := h.Append(ctx, record.Record{})
	require.NoError(t, err)
	report := refresh()
	assert.Equal(t, mirror.Partition{Topic: "a", Records: 2, Before: 1}, report.Partitions[0])
	assert.Len(t, report.Warnings, 3)

	for group, want := range map[string]map[stream.Partition]int64{"g": {b: 1}, "copied by 1.7": {}} {
		got, err := to.Transport().Committed(ctx, group)
		require.NoError(t, err)
		assert.Equal(t, want, got)
	}
	assert.Empty(t, refresh().Warnings)
}

func TestInterruptedRefreshKeepsTheOffsetsThatTheSourceHas(t *testing.T) {
	t.Parallel()
	kept, expired := stream.Partition{Topic: "a"}, stream.Partition{Topic: "a", ID: 1}
	ctx, from, to := t.Context(), directory(t), directory(t)
	h, err := from.Create(ctx, stream.Topic{Name: "a", Partitions: 2})
	require.NoError(t, err)
	require.NoError(t, from.SetOffsets(ctx, "g", map[stream.Partition]int64{kept: 0, expired: 0}))
	_, err = mirror.Copy(ctx, from.Client, to.Client, mirror.Options{})
	require.NoError(t, err)

	require.NoError(t, from.DeleteGroup(ctx, "g"))
	require.NoError(t, from.SetOffsets(ctx, "g", map[stream.Partition]int64{kept: 0}))
	_, err = h.Append(ctx, record.Record{})
	require.NoError(t, err)

	short, interrupt := context.WithCancel(ctx)
	defer interrupt()
	_, err = mirror.Copy(short, from.Client, to.Client, mirror.Options{Copied: func(string, int) { interrupt() }})
	require.ErrorIs(t, err, context.Canceled)

	got, err := to.Transport().Committed(ctx, "g")
	require.NoError(t, err)
	assert.Equal(t, map[stream.Partition]int64{kept: 0}, got)
}

func TestSkippedGroupKeepsItsOffsetsInTheTarget(t *testing.T) {
	t.Parallel()
	a, b := stream.Partition{Topic: "a"}, stream.Partition{Topic: "b"}
	for _, kind := range []string{"consumer", "share"} {
		t.Run(kind, func(t *testing.T) {
			ctx, from, to := t.Context(), directory(t), directory(t)
			createTopic(t, from.Client, "a", nil, record.Record{})
			createTopic(t, from.Client, "b", nil, record.Record{})
			_, err := mirror.Copy(ctx, from.Client, to.Client, mirror.Options{})
			require.NoError(t, err)

			setSource, setTarget, get := from.SetOffsets, to.SetOffsets, to.Transport().Committed
			if kind == "share" {
				setSource, setTarget = from.Transport().SetShareOffsets, to.Transport().SetShareOffsets
				get = to.Transport().ShareOffsets
			}
			kept := map[stream.Partition]int64{a: 1, b: 1}
			require.NoError(t, setTarget(ctx, "g", kept))
			require.NoError(t, setSource(ctx, "g", map[stream.Partition]int64{b: 0}))
			require.NoError(t, from.SetOffsets(ctx, "other", map[stream.Partition]int64{a: 1}))

			report, err := mirror.Copy(ctx, from.Client, to.Client, mirror.Options{SkipGroups: []string{"g"}})
			require.NoError(t, err)
			assert.Equal(t, []mirror.Offset{{Group: "other", Partition: a, From: 1, To: 1}}, report.Offsets)
			got, err := get(ctx, "g")
			require.NoError(t, err)
			assert.Equal(t, kept, got)
		})
	}
}
