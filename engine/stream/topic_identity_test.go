package stream_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/stream"
)

// oldLength is the length of a topic before it is recreated, and the position of its readers.
const oldLength = 10

// The only poll before the topic is recreated ends sooner than a long poll would.
func TestIdleConsumerReadsARecreatedTopic(t *testing.T) {
	t.Parallel()
	eachRecreation(t, func(t *testing.T, c *stream.Client, reset stream.Reset, length int) {
		opt := stream.ConsumerOptions{ID: "g", Topic: "flights", Reset: reset}
		r, err := c.Consumer(t.Context(), opt)
		require.NoError(t, err)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err = r.FetchWait(ctx, 1)
		require.ErrorIs(t, err, context.DeadlineExceeded)

		require.NoError(t, c.DeleteTopic(t.Context(), "flights"))
		createFlights(t, c, length)

		ctx, cancel = context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		got, err := r.FetchWait(ctx, 2*length)
		require.NoError(t, err)
		requireNumbered(t, length, got)
	})
}

func TestIdleMemberReadsARecreatedTopic(t *testing.T) {
	t.Parallel()
	eachRecreation(t, func(t *testing.T, c *stream.Client, reset stream.Reset, length int) {
		opt := stream.MemberOptions{Topics: []string{"flights"}, Reset: reset}
		m, err := c.JoinGroup(t.Context(), "g", opt)
		require.NoError(t, err)
		defer m.Close()
		synctest.Wait() // for its prefetch

		require.NoError(t, c.DeleteTopic(t.Context(), "flights"))
		createFlights(t, c, length)

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		got, err := m.Fetch(ctx, 2*length)
		if errors.Is(err, failure.UnknownTopic) { // from the moment without a topic
			got, err = m.Fetch(ctx, 2*length)
		}
		require.NoError(t, err)
		require.Len(t, got, length)
	})
}

// The manual's advice for a member: close it first, and join again with ResetToEarliest.
func TestNewMemberReadsARecreatedTopic(t *testing.T) {
	t.Parallel()
	eachRecreation(t, func(t *testing.T, c *stream.Client, reset stream.Reset, length int) {
		opt := stream.MemberOptions{Topics: []string{"flights"}, Reset: reset}
		m, err := c.JoinGroup(t.Context(), "g", opt)
		require.NoError(t, err)
		require.NoError(t, m.Close())

		require.NoError(t, c.DeleteTopic(t.Context(), "flights"))
		createFlights(t, c, length)

		opt.Reset = stream.ResetToEarliest
		m, err = c.JoinGroup(t.Context(), "g", opt)
		require.NoError(t, err)
		defer m.Close()

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		got, err := m.Fetch(ctx, 2*length)
		require.NoError(t, err)
		require.Len(t, got, length)
	})
}

// eachRecreation runs test in virtual time, with a topic that the group "g" has read to its end.
// The test recreates the topic with the given length.
func eachRecreation(
	t *testing.T, test func(t *testing.T, c *stream.Client, reset stream.Reset, length int),
) {
	for name, open := range map[string]func(*testing.T) *stream.Client{
		"directory": openDirectory,
		"brokers":   openBrokers,
	} {
		for _, reset := range []stream.Reset{stream.ResetToEarliest, stream.ResetToLatest} {
			for _, length := range []int{oldLength / 2, oldLength, 2 * oldLength} {
				run := func(t *testing.T) {
					c := open(t)
					createFlights(t, c, oldLength)
					end := map[stream.Partition]int64{{Topic: "flights"}: oldLength}
					require.NoError(t, c.SetOffsets(t.Context(), "g", end))

					test(t, c, reset, length)
				}
				t.Run(fmt.Sprint(name, "/", reset, "/", length), func(t *testing.T) {
					synctest.Test(t, run)
				})
			}
		}
	}
}

func createFlights(t *testing.T, c *stream.Client, length int) {
	topic, err := c.CreateTopic(t.Context(), "flights", 1, nil)
	require.NoError(t, err)

	_, err = topic.AppendTo(t.Context(), 0, numberedRange(0, length)...)
	require.NoError(t, err)
}
