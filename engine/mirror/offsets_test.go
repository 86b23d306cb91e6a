package mirror_test

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/mirror"
	"logbook/engine/opener"
	"logbook/engine/stream"
)

func setOffset(t *testing.T, log *stream.Client, name string, offset int64) {
	t.Helper()
	require.NoError(t, log.SetOffsets(t.Context(), name, map[stream.Partition]int64{{Topic: name}: offset}))
}

// The source has offsets 10 to 99, so the first copy maps 80 to 70.
func TestRefreshFollowsTheSourcesGroup(t *testing.T) {
	t.Parallel()
	forEachTarget(t, func(t *testing.T, target *opener.Log) {
		for name, c := range map[string]struct {
			offset, want int64
			gone         []int64 // compacted away in the source since the first copy
		}{
			"advanced":                {90, 80, nil},
			"unchanged":               {80, 70, nil},
			"rewound far":             {20, 10, nil},
			"rewound by one":          {79, 69, nil},
			"unchanged, gaps":         {80, 70, []int64{20, 21, 22, 79, 80, 81}},
			"unchanged, the end gone": {80, 70, []int64{20, 98, 99}},
		} {
			source := directory(t).Client
			h := createTopic(t, source, rand.Text(), nil)
			id := h.Name() // of the group too
			defer target.DeleteTopic(t.Context(), id)
			defer target.DeleteGroup(t.Context(), id)
			appendNumbers(t, h, 0, 100)
			_, err := source.DeleteRecords(t.Context(), id, 0, 10)
			require.NoError(t, err)
			setOffset(t, source, id, 80)
			copyAndVerify(t, source, target.Client, id)

			setOffset(t, source, id, c.offset)
			if c.gone != nil {
				require.NoError(t, source.AlterTopic(t.Context(), id, stream.TopicChange{Set: compact}))
			}
			report, err := mirror.Copy(t.Context(), without(source, c.gone...), target.Client, mirror.Options{})
			require.NoError(t, err, name)

			got, _, err := target.Committed(t.Context(), id, id, 0)
			require.NoError(t, err)
			assert.Equal(t, c.want, got, name)
			assert.Equal(t, c.want < 70, strings.Contains(fmt.Sprint(report.Warnings), "moved back"), name)
		}
	})
}

func TestGroupWithMembersInTheTargetIsNotMovedBack(t *testing.T) {
	t.Parallel()
	source, target := directory(t).Client, directory(t).Client
	appendNumbers(t, createTopic(t, source, "t", nil), 0, 10)
	setOffset(t, source, "t", 8)
	copyAndVerify(t, source, target, "t")
	member, err := target.JoinGroup(t.Context(), "t", stream.MemberOptions{Topics: []string{"t"}})
	require.NoError(t, err)
	defer member.Close()

	setOffset(t, source, "t", 2)
	_, err = mirror.Copy(t.Context(), source, target, mirror.Options{})
	assert.ErrorContains(t, err, "stop them first")
}
