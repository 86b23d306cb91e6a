package takeover_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"logbook/engine/foreign"
	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/mirror"
	"logbook/engine/opener"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

// setShareStart sets a share group's start offset in partition 0, and creates the group.
func setShareStart(t *testing.T, k *kadm.Client, group, topic string, start int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, start, -1)
	// franz-go does not retry this request while the coordinator loads.
	require.EventuallyWithT(t, func(collect *assert.CollectT) {
		r, err := k.AlterShareGroupOffsets(t.Context(), group, offsets)
		require.NoError(collect, err)
		require.NoError(collect, r.Error())
	}, time.Minute, 10*time.Millisecond)
}

// shareStart returns a share group's start offset in partition 0, or -1 if it has none.
func shareStart(t *testing.T, k *kadm.Client, group, topic string) int64 {
	start := int64(-1)
	require.EventuallyWithT(t, func(collect *assert.CollectT) {
		all, err := k.DescribeShareGroupOffsets(t.Context(), group)
		require.NoError(collect, err)
		require.NoError(collect, all[group].Err)
		if o, ok := all[group].Offsets[topic][0]; ok {
			require.NoError(collect, o.Err)
			start = o.StartOffset
		}
	}, time.Minute, 10*time.Millisecond)
	return start
}

func TestShareGroupsAreWrittenBackAndImported(t *testing.T) {
	t.Parallel()
	dir := unpackGolden(t)
	warnings := serve(t, dir, func(_ string, k *kadm.Client) {
		setShareStart(t, k, "mailers", "files-none", 12)
		setShareStart(t, k, "readers", "files-none", 3) // in Kafka's files, a consumer group
	})
	assert.Regexp(t, `not written back.* group=readers`, warnings)
	assert.NotContains(t, warnings, "mailers")

	from, err := opener.OpenForeign(foreign.Kafka, dir, foreign.Options{})
	require.NoError(t, err)
	defer from.Close()
	to, err := opener.Open(t.TempDir())
	require.NoError(t, err)
	defer to.Close()

	report, err := mirror.Copy(t.Context(), from.Client, to.Client, mirror.Options{Topics: []string{"files-none"}})
	require.NoError(t, err)
	assert.Equal(t, []string{"mailers"}, report.ShareGroups)
	i := slices.IndexFunc(report.Offsets, func(o mirror.Offset) bool { return o.Group == "mailers" })
	require.GreaterOrEqual(t, i, 0)
	assert.Equal(t, stream.Partition{Topic: "files-none"}, report.Offsets[i].Partition)
	assert.EqualValues(t, 12, report.Offsets[i].From)
}

func TestUnlimitedRetentionGoesToKafkaIfItWasGiven(t *testing.T) {
	t.Parallel()
	dir := unpackGolden(t)
	for _, c := range []struct {
		flags []string
		want  topic.Settings
	}{
		{[]string{"retention-age"}, topic.Settings{"retention.ms": "-1"}},
		{[]string{"retention-bytes"}, topic.Settings{"retention.bytes": "-1"}},
		{nil, topic.Settings{}},
	} {
		warnings := serve(t, dir, func(string, *kadm.Client) {}, c.flags...)
		assert.Equal(t, c.want["retention.ms"] == "", strings.Contains(warnings, "files-none"), c.flags)

		d, err := kafkadir.Read(dir)
		require.NoError(t, err)
		i := slices.IndexFunc(d.Topics, func(x kafkadir.Topic) bool { return x.Name == "files-none" })
		for _, name := range []string{"retention.ms", "retention.bytes"} {
			assert.Equal(t, c.want[name], d.Topics[i].Settings[name], c.flags)
		}
	}
}
