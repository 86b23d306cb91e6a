package mirror_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
	"logbook/engine/mirror"
	"logbook/engine/stream"
)

// startShareGroup starts a broker whose share group "workers" has processed the first of two records.
func startShareGroup(t *testing.T) *kafkatest.Cluster {
	c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"jobs": 1}})
	c.Produce("jobs", "done", "waiting")
	offsets := map[stream.Partition]int64{{Topic: "jobs"}: 1}
	require.NoError(t, open(t, "logbook://"+c.Server(1).Address()).SetOffsets(t.Context(), "readers", offsets))
	done := make(chan error, 1)
	c.Server(1).Service().SetShared("workers", offsets, func(err error) { done <- err })
	require.NoError(t, <-done)
	return c
}

func TestShareGroupsAreReported(t *testing.T) {
	t.Parallel()
	source := startShareGroup(t)
	for _, address := range []string{"kafka://" + source.Bootstrap(), "logbook://" + source.Server(1).Address()} {
		from := open(t, address)
		report, err := mirror.Copy(t.Context(), from.Client, directory(t).Client, mirror.Options{})
		require.NoError(t, err, address)
		assert.Equal(t, []string{"workers"}, report.ShareGroups, address)
		require.Len(t, report.Warnings, 1, address)
		assert.Contains(t, report.Warnings[0], `share group "workers"`, address)

		report, err = mirror.Copy(t.Context(), from.Client, directory(t).Client, mirror.Options{Groups: []string{"readers"}})
		require.NoError(t, err, address)
		assert.Empty(t, report.ShareGroups, address)
	}
}

func TestShareGroupResumesAfterCopyBetweenLogbookBrokers(t *testing.T) {
	t.Parallel()
	source, target := startShareGroup(t), kafkatest.Start(t, kafkatest.Options{})
	from, to := open(t, "logbook://"+source.Server(1).Address()), open(t, "logbook://"+target.Server(1).Address())
	_, err := mirror.Copy(t.Context(), from.Client, to.Client, mirror.Options{})
	require.NoError(t, err)
	worker, err := kgo.NewClient(kgo.SeedBrokers(target.Addrs()...), kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))
	require.NoError(t, err)
	defer worker.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	records := worker.PollFetches(ctx).Records()
	require.Len(t, records, 1)
	assert.Equal(t, "waiting", string(records[0].Value))
}
