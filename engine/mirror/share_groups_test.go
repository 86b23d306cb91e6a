package mirror_test

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
	"logbook/engine/mirror"
	"logbook/engine/opener"
	"logbook/engine/stream"
)

// startShareGroup starts a broker whose share group "workers" has processed the first of two records.
func startShareGroup(t *testing.T) *kafkatest.Cluster {
	c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"jobs": 1}})
	c.Produce("jobs", "done", "waiting")
	offsets := map[stream.Partition]int64{{Topic: "jobs"}: 1}
	require.NoError(t, open(t, "logbook://"+c.Server(1).Address()).SetOffsets(t.Context(), "readers", offsets))
	done := make(chan error, 1)
	c.Server(1).Service().Coordinator().SetShared("workers", offsets, func(err error) { done <- err })
	require.NoError(t, <-done)
	return c
}

// A share group stays one through a backup, whichever protocol reads and writes it.
func TestShareGroupsAreCopied(t *testing.T) {
	t.Parallel()
	source := startShareGroup(t)
	want := mirror.Offset{Group: "workers", Partition: stream.Partition{Topic: "jobs"}, From: 1, To: 1}
	for _, address := range []string{"kafka://" + source.Bootstrap(), "logbook://" + source.Server(1).Address()} {
		from := open(t, address)
		for _, opt := range []mirror.Options{{Groups: []string{"readers"}}, {SkipShareGroups: true}} {
			report, err := mirror.Copy(t.Context(), from.Client, directory(t).Client, opt)
			require.NoError(t, err, address)
			assert.Empty(t, report.ShareGroups, address)
			assert.Len(t, report.Offsets, 1, address)
		}

		broker := open(t, "logbook://"+kafkatest.Start(t, kafkatest.Options{}).Server(1).Address())
		for _, to := range []*opener.Log{directory(t), broker, directory(t)} {
			report, err := mirror.Copy(t.Context(), from.Client, to.Client, mirror.Options{})
			require.NoError(t, err, address)
			assert.Equal(t, []string{"workers"}, report.ShareGroups, address)
			assert.Contains(t, report.Offsets, want, address)
			from = to
		}
	}
}

// noShareGroups behaves like a Kafka cluster that does not support share groups.
type noShareGroups struct{ noShareCoordinator }

func (noShareGroups) ShareGroups(context.Context) ([]string, error) { return []string{"workers"}, nil }

func (noShareGroups) ShareOffsets(context.Context, string) (map[stream.Partition]int64, error) {
	return nil, errors.New("unsupported")
}

func TestShareGroupThatCannotBeCopiedStopsTheCopy(t *testing.T) {
	t.Parallel()
	source, target := open(t, "logbook://"+startShareGroup(t).Server(1).Address()).Client, directory(t).Client
	limit := func(log *stream.Client) *stream.Client {
		return stream.New(noShareGroups{noShareCoordinator{log.Transport()}})
	}
	for _, route := range [][2]*stream.Client{{source, limit(target)}, {limit(source), target}} {
		_, err := mirror.Copy(t.Context(), route[0], route[1], mirror.Options{})
		require.ErrorContains(t, err, `share group "workers": unsupported`)
		assert.ErrorContains(t, err, "--skip-share-groups")

		topics, err := target.Topics(t.Context())
		require.NoError(t, err)
		assert.Empty(t, topics)
	}

	_, err := mirror.Copy(t.Context(), source, limit(target), mirror.Options{SkipShareGroups: true})
	assert.NoError(t, err)
}

// This test is not parallel: while its share group exists in Apache Kafka, every copy from there includes it.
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
