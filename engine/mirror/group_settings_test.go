package mirror_test

import (
	"context"
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/kafkatest"
	"logbook/engine/mirror"
	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

var readCommitted = topic.Settings{"share.isolation.level": "read_committed"}

func groupSettings(t *testing.T, log *opener.Log) map[string]topic.Settings {
	all, err := log.Transport().GroupSettings(t.Context())
	require.NoError(t, err)
	maps.DeleteFunc(all, func(_ string, settings topic.Settings) bool { return len(settings) == 0 })
	return all
}

// configuredSource returns a log with the share group "workers", and the settings of its groups.
func configuredSource(t *testing.T) (*opener.Log, map[string]topic.Settings) {
	from := directory(t)
	createTopic(t, from.Client, "jobs", nil, record.Record{})
	starts := map[stream.Partition]int64{{Topic: "jobs"}: 1}
	require.NoError(t, from.Transport().SetShareOffsets(t.Context(), "workers", starts))

	all := map[string]topic.Settings{
		"workers":     readCommitted,
		"not started": {"consumer.session.timeout.ms": "50000"},
	}
	for name, settings := range all {
		require.NoError(t, from.Transport().SetGroupSettings(t.Context(), name, settings))
	}
	return from, all
}

func TestGroupSettingsAreCopiedOverEveryProtocol(t *testing.T) {
	t.Parallel()
	from, want := configuredSource(t)
	kafka := open(t, "kafka://"+kafkatest.Start(t, kafkatest.Options{}).Bootstrap())
	native := open(t, "logbook://"+kafkatest.Start(t, kafkatest.Options{}).Server(1).Address())
	for _, to := range []*opener.Log{kafka, native, directory(t)} {
		_, err := mirror.Copy(t.Context(), from.Client, to.Client, mirror.Options{})
		require.NoError(t, err)
		assert.Equal(t, want, groupSettings(t, to))
		from = to
	}
}

func TestOnlySelectedGroupsGetTheirSettings(t *testing.T) {
	t.Parallel()
	from, all := configuredSource(t)
	for _, c := range []struct {
		opt  mirror.Options
		want string
	}{
		{mirror.Options{Topics: []string{"jobs"}}, "workers"},
		{mirror.Options{Groups: []string{"workers"}}, "workers"},
		{mirror.Options{SkipShareGroups: true}, "not started"},
		{mirror.Options{SkipGroups: []string{"workers"}}, "not started"},
	} {
		to := directory(t)
		_, err := mirror.Copy(t.Context(), from.Client, to.Client, c.opt)
		require.NoError(t, err)
		assert.Equal(t, map[string]topic.Settings{c.want: all[c.want]}, groupSettings(t, to))
	}
}

// limitedSettings hides the settings of groups, and refuses those with a prefix.
type limitedSettings struct {
	stream.Transport
	refused string
}

var errDenied = &failure.Error{Code: failure.Unauthorized, Message: "denied"}

func (limitedSettings) GroupSettings(context.Context) (map[string]topic.Settings, error) {
	return nil, errDenied
}

func (l limitedSettings) SetGroupSettings(ctx context.Context, group string, settings topic.Settings) error {
	for name := range settings {
		if strings.HasPrefix(name, l.refused) {
			return errDenied
		}
	}
	return l.Transport.SetGroupSettings(ctx, group, settings)
}

func TestGroupSettingsThatCannotBeCopied(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	from, _ := configuredSource(t)
	require.NoError(t, from.Transport().SetGroupSettings(ctx, "workers", topic.Settings{"share.delivery.count.limit": "3"}))

	to := directory(t)
	_, err := mirror.Copy(ctx, from.Client, stream.New(limitedSettings{to.Transport(), "share."}), mirror.Options{})
	require.ErrorContains(t, err, `refuses share.isolation.level=read_committed for share group "workers"`)
	topics, err := to.Topics(ctx)
	require.NoError(t, err)
	assert.Empty(t, topics, "the copy must fail before it writes")

	report, err := mirror.Copy(ctx, from.Client, stream.New(limitedSettings{to.Transport(), "share.delivery"}), mirror.Options{})
	require.NoError(t, err)
	assert.Contains(t, strings.Join(report.Warnings, "\n"), "cannot set share.delivery.count.limit=3")
	assert.Equal(t, readCommitted, groupSettings(t, to)["workers"])

	unreadable := stream.New(limitedSettings{Transport: from.Transport()})
	_, err = mirror.Copy(ctx, unreadable, directory(t).Client, mirror.Options{})
	require.ErrorContains(t, err, `cannot read the settings of share group "workers"`)
	require.ErrorContains(t, err, "--skip-share-groups")
	_, err = mirror.Copy(ctx, unreadable, directory(t).Client, mirror.Options{SkipShareGroups: true})
	assert.NoError(t, err)
}
