package kafkaclient_test

import (
	"iter"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/failure"
	"logbook/engine/kafkatest"
	"logbook/engine/stream"
)

// startLossy starts a broker whose topic "t" loses its latest records in a power failure. It
// returns a client that uses the given protocol.
func startLossy(t *testing.T, protocol string) (*kafkatest.Cluster, *stream.Client) {
	c := kafkatest.Start(t, kafkatest.Options{})
	c.CreateTopic("t", 1, map[string]string{"flush.messages": "1000000", "flush.ms": "3600000"})
	if protocol == "kafka" {
		return c, dial(t, c.Addrs()...).Client
	}

	s, err := client.Dial(client.Options{Brokers: []string{c.Server(1).Address()}})
	require.NoError(t, err)
	t.Cleanup(func() { s.Close() })
	return c, s.Client
}

func TestConsumerNoticesReusedOffsets(t *testing.T) {
	for _, protocol := range []string{"kafka", "logbook"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			c, log := startLossy(t, protocol)
			open := func(id string, reset stream.Reset) *stream.Consumer {
				r, err := log.Consumer(ctx, stream.ConsumerOptions{ID: id, Topic: "t", Reset: reset})
				require.NoError(t, err)
				return r
			}
			read := func(r *stream.Consumer, n int) (got string) {
				for len(got) < n {
					records, err := r.FetchWait(ctx, 1)
					require.NoError(t, err)
					got += string(records[0].Value)
				}
				return got
			}
			strict, latest := open("strict", stream.ResetError), open("latest", stream.ResetToLatest)

			c.Produce("t", "a", "b")
			require.Equal(t, "abab", read(strict, 2)+read(latest, 2))
			c.Stop(1) // a new leader epoch, without a loss
			c.Restart(1)
			c.Produce("t", "c", "d")
			require.Equal(t, "cdcd", read(strict, 2)+read(latest, 2))

			c.Crash(1)
			c.Restart(1)
			c.Produce("t", "w", "x", "y", "z")
			require.Equal(t, []string{"a", "b", "w", "x", "y", "z"}, c.Values("t"))
			require.Equal(t, "wx", read(latest, 2))

			_, err := strict.FetchWait(ctx, 1)
			var gap *stream.OutOfRangeError
			require.ErrorAs(t, err, &gap)
			require.EqualValues(t, 2, gap.After)
			require.NoError(t, strict.SeekTo(gap.Position))
			require.Equal(t, "yz", read(strict, 2))
		})
	}
}

// Follow prefetches, so it may also find the log too short. Either way, it must not skip.
func TestFollowNoticesReusedOffsets(t *testing.T) {
	for _, protocol := range []string{"kafka", "logbook"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			c, log := startLossy(t, protocol)
			h, err := log.Topic(t.Context(), "t")
			require.NoError(t, err)
			next, stop := iter.Pull2(h.Follow(t.Context(), nil))
			defer stop()

			c.Produce("t", "a")
			_, err, _ = next()
			require.NoError(t, err)

			c.Crash(1)
			c.Restart(1)
			c.Produce("t", "y", "z")
			_, err, _ = next()
			require.ErrorIs(t, err, failure.OutOfRange)
		})
	}
}

func TestReaderWithoutABatchNoticesReusedOffsets(t *testing.T) {
	for _, protocol := range []string{"kafka", "logbook"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			c, log := startLossy(t, protocol)
			waitAtEnd := func() *stream.Consumer {
				r, err := log.Consumer(ctx, stream.ConsumerOptions{ID: "g", Topic: "t"})
				require.NoError(t, err)
				require.NoError(t, r.SeekToEnd(ctx))
				records, err := r.Fetch(ctx, 1)
				require.NoError(t, err)
				require.Empty(t, records)
				return r
			}

			c.Produce("t", "a")
			unharmed := waitAtEnd()
			c.Stop(1) // a new leader epoch, without a loss, of which the client has yet to learn
			c.Restart(1)
			c.Produce("t", "b")
			harmed := waitAtEnd()

			c.Crash(1)
			c.Restart(1)
			c.Produce("t", "y", "z")
			require.Equal(t, []string{"a", "y", "z"}, c.Values("t"))

			records, err := unharmed.FetchWait(ctx, 1)
			require.NoError(t, err)
			require.Equal(t, "y", string(records[0].Value))
			_, err = harmed.FetchWait(ctx, 1)
			var gap *stream.OutOfRangeError
			require.ErrorAs(t, err, &gap)
			require.EqualValues(t, 1, gap.After)
		})
	}
}
