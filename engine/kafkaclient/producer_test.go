package kafkaclient_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkaclient"
	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// appender is a client that knows the leaders of a topic "t", but has not written to it.
type appender struct {
	*kafkatest.Cluster
	t      *testing.T
	client *kafkaclient.Client
	topic  *stream.TopicHandle
}

func newAppender(t *testing.T) *appender {
	c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"t": 2}})
	k := dial(t, c.Addrs()...)
	h, err := k.Topic(t.Context(), "t")
	require.NoError(t, err)

	_, _, err = h.Offsets(t.Context(), 0)
	require.NoError(t, err)
	return &appender{Cluster: c, t: t, client: k, topic: h}
}

func (a *appender) start(ctx context.Context, partition int, value string) <-chan error {
	result := make(chan error, 1)
	go func() {
		_, err := a.topic.AppendTo(ctx, partition, record.Record{Value: []byte(value)})
		result <- err
	}()
	return result
}

// await waits until all faults have occurred, and franz-go holds the given numbers of appends.
func (a *appender) await(wantAwaited, wantAbandoned int) {
	a.t.Helper()
	require.Eventually(a.t, func() bool {
		awaited, abandoned := a.client.Appends()
		return awaited == wantAwaited && abandoned == wantAbandoned && a.PendingFaults() == 0
	}, time.Minute, time.Millisecond)
}

func (a *appender) refuseWrites() {
	a.FailRequests(kafkatest.Requests{Type: "Produce", Count: -1}, "NOT_LEADER_OR_FOLLOWER")
}

func (a *appender) hold(request string) {
	a.DelayRequests(kafkatest.Requests{Type: request, ClientID: "logbook"}, time.Hour)
}

func TestCanceledAppendDoesNotFailAnother(t *testing.T) {
	for name, c := range map[string]struct {
		fault     func(*appender)
		partition int
	}{
		"no metadata":                    {func(a *appender) { a.hold("Metadata") }, 0},
		"no metadata, another partition": {func(a *appender) { a.hold("Metadata") }, 1},
		"no producer ID":                 {func(a *appender) { a.hold("InitProducerID") }, 0},
		"lost response": {func(a *appender) {
			a.DropResponses(kafkatest.Requests{Type: "Produce"})
			a.refuseWrites()
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := newAppender(t)
			c.fault(a)

			ctx, cancel := context.WithCancel(t.Context())
			impatient := a.start(ctx, 0, "impatient")
			a.await(1, 0)
			patient := a.start(t.Context(), c.partition, "patient")
			a.await(2, 0)

			cancel()
			require.ErrorIs(t, <-impatient, context.Canceled)
			a.await(1, 1)

			// An append that gives up behind an abandoned one is never sent.
			ctx, cancel = context.WithTimeout(t.Context(), 20*time.Millisecond)
			defer cancel()
			require.ErrorIs(t, <-a.start(ctx, 0, "dropped"), context.DeadlineExceeded)
			later := a.start(t.Context(), 0, "later")

			a.Heal()
			require.NoError(t, <-patient)
			require.NoError(t, <-later)
			assert.ElementsMatch(t, []string{"impatient", "patient", "later"}, a.Values("t"))
		})
	}
}

func TestAbandonedAppendIsNotRetried(t *testing.T) {
	t.Parallel()
	a := newAppender(t)
	require.NoError(t, <-a.start(t.Context(), 0, "first"))
	a.refuseWrites()

	ctx, cancel := context.WithCancel(t.Context())
	result := a.start(ctx, 0, "abandoned")
	a.await(1, 0)
	cancel()
	require.ErrorIs(t, <-result, context.Canceled)
	a.await(0, 0)

	a.Heal()
	require.NoError(t, <-a.start(t.Context(), 0, "last"))
	assert.Equal(t, []string{"first", "last"}, a.Values("t"))
}

// The short append refreshes franz-go's metadata while the long one is being handed to it.
func TestConcurrentAppendsAfterTopicChange(t *testing.T) {
	const long = 20_000
	ctx := t.Context()
	for name, grow := range map[string]func(other *kafkaclient.Client, partitions int) error{
		"added partition": func(other *kafkaclient.Client, partitions int) error {
			return other.AlterTopic(ctx, "t", stream.TopicChange{Partitions: partitions})
		},
		"recreated topic": func(other *kafkaclient.Client, partitions int) error {
			if err := other.DeleteTopic(ctx, "t"); err != nil {
				return err
			}
			_, err := other.Create(ctx, stream.Topic{Name: "t", Partitions: partitions})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAppender(t)
			other := dial(t, a.Addrs()...)
			require.NoError(t, <-a.start(ctx, 0, "loads the metadata"))

			for added := 2; added < 7; added++ {
				require.NoError(t, grow(other, added+1))
				_, _, err := a.topic.Offsets(ctx, added)
				require.NoError(t, err)

				short := a.start(ctx, added, "short")
				_, err = a.topic.AppendTo(ctx, added, make([]record.Record, long)...)
				require.NoError(t, err)
				require.NoError(t, <-short)

				_, end, err := a.topic.Offsets(ctx, added)
				require.NoError(t, err)
				assert.EqualValues(t, long+1, end, "partition %d", added)
			}
		})
	}
}
