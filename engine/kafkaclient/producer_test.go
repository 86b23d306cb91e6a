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

// await waits until all faults have occurred, and the client holds the given numbers of appends.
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
	holdMetadata := func(a *appender) {
		require.NoError(a.t, <-a.start(a.t.Context(), 1, "first"))
		a.FailRequests(kafkatest.Requests{Type: "Produce"}, "NOT_LEADER_OR_FOLLOWER")
		a.hold("Metadata")
	}
	for name, c := range map[string]struct {
		fault     func(*appender)
		partition int
		// The appends in the client's queues: once the first has started, once both have, and
		// outside a batch after the first is canceled.
		first, both, unbatched int
		stored                 []string
	}{
		"no metadata":                    {holdMetadata, 0, 1, 2, 1, []string{"first"}},
		"no metadata, another partition": {holdMetadata, 1, 1, 1, 0, []string{"first"}},
		"no producer ID":                 {func(a *appender) { a.hold("InitProducerID") }, 0, 0, 0, 0, nil},
		"slow request":                   {func(a *appender) { a.hold("Produce") }, 0, 1, 2, 1, []string{"impatient"}},
		"lost response": {func(a *appender) {
			a.DropResponses(kafkatest.Requests{Type: "Produce"})
			a.refuseWrites()
		}, 0, 1, 2, 0, []string{"impatient"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := newAppender(t)
			c.fault(a)

			ctx, cancel := context.WithCancel(t.Context())
			impatient := a.start(ctx, 0, "impatient")
			a.await(c.first, 0)
			a.DelayRequests(kafkatest.Requests{Type: "InitProducerID", Count: -1}, time.Hour)
			patient := a.start(t.Context(), c.partition, "patient")
			a.await(c.both, 0)

			cancel()
			require.ErrorIs(t, <-impatient, context.Canceled)
			isStuck := func() bool { return a.client.Unbatched() == c.unbatched }
			require.Eventually(t, isStuck, time.Minute, time.Millisecond)

			// An append that gives up behind an unfinished one is never sent.
			ctx, cancel = context.WithTimeout(t.Context(), 20*time.Millisecond)
			defer cancel()
			require.ErrorIs(t, <-a.start(ctx, 0, "dropped"), context.DeadlineExceeded)
			later := a.start(t.Context(), 0, "later")

			a.Heal()
			require.NoError(t, <-patient)
			require.NoError(t, <-later)
			assert.ElementsMatch(t, append(c.stored, "patient", "later"), a.Values("t"))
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
