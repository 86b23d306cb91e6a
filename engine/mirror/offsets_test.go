package mirror_test

import (
	"context"
	"os"
	"strings"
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

// This test is not parallel: while its share group exists in Apache Kafka, every copy from there warns about it.
func TestShareGroupResumesAfterCopy(t *testing.T) {
	from := open(t, "logbook://"+startShareGroup(t).Server(1).Address())
	native, listener := kafkatest.Start(t, kafkatest.Options{}), kafkatest.Start(t, kafkatest.Options{})
	targets := map[string]string{"logbook://" + native.Server(1).Address(): native.Bootstrap(), "kafka://" + listener.Bootstrap(): listener.Bootstrap()}
	if address := os.Getenv("LOGBOOK_TEST_KAFKA"); address != "" { // set by "make kafka"
		targets["kafka://"+address] = address
	}
	for address, bootstrap := range targets {
		to := open(t, address)
		defer to.DeleteTopic(t.Context(), "jobs")
		defer to.DeleteGroup(t.Context(), "readers")
		defer to.DeleteGroup(t.Context(), "workers")
		for range 2 {
			report, err := mirror.Copy(t.Context(), from.Client, to.Client, mirror.Options{})
			require.NoError(t, err, address)
			assert.Contains(t, strings.Join(report.Warnings, "\n"), `share group "workers" is copied with its start offsets`, address)
		}
		worker, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		fetches := worker.PollFetches(ctx)
		cancel()
		worker.Close()
		require.NoError(t, fetches.Err(), address)
		require.Len(t, fetches.Records(), 1, address)
		assert.Equal(t, "waiting", string(fetches.Records()[0].Value), address)
	}
}

// noShareCoordinator behaves like a Kafka cluster that cannot create its topic for share groups.
type noShareCoordinator struct{ stream.Transport }

func (noShareCoordinator) ShareOffsets(context.Context, string) (map[stream.Partition]int64, error) {
	return nil, nil
}

func (noShareCoordinator) SetShareOffsets(context.Context, string, map[stream.Partition]int64) error {
	return context.DeadlineExceeded
}

func TestTargetWithoutShareCoordinator(t *testing.T) {
	t.Parallel()
	from := open(t, "logbook://"+startShareGroup(t).Server(1).Address())
	to := stream.New(noShareCoordinator{directory(t).Transport()})

	report, err := mirror.Copy(t.Context(), from.Client, to, mirror.Options{})
	assert.ErrorContains(t, err, "share.coordinator.state.topic.replication.factor")
	assert.NotErrorIs(t, err, context.DeadlineExceeded)
	require.Len(t, report.Offsets, 1, "only stored offsets are reported")
	assert.Equal(t, "readers", report.Offsets[0].Group)
}
