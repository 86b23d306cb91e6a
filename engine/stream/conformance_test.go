package stream_test

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine"
	"logbook/engine/client"
	"logbook/engine/kafkaclient"
	"logbook/engine/kafkatest"
	"logbook/engine/server/servertest"
	"logbook/engine/stream"
	"logbook/engine/streamtest"
)

func TestTransportConformance(t *testing.T) {
	whole := streamtest.Traits{Partitioners: true, ShortSessions: true, SeenAtOnce: true, VirtualTime: true}
	t.Run("directory", func(t *testing.T) { testTransport(t, openDirectory, whole) })
	t.Run("brokers", func(t *testing.T) { testTransport(t, openBrokers, whole) })
	t.Run("Kafka protocol", func(t *testing.T) { testTransport(t, openListener, streamtest.Traits{}) })
	t.Run("Apache Kafka", func(t *testing.T) {
		if apacheKafka == "" {
			t.Skip("LOGBOOK_TEST_KAFKA is not set; make kafka runs this")
		}
		// These share one broker, so they take turns.
		t.Run("plain", func(t *testing.T) { streamtest.Test(t, openKafka, streamtest.Traits{}) })
		t.Run("wrapped", func(t *testing.T) { streamtest.Test(t, wrapped(openKafka), streamtest.Traits{}) })
	})
}

type openFunc = func(*testing.T) *stream.Client

// testTransport runs the suite on a transport, and at the same time on a wrapper around it.
func testTransport(t *testing.T, open openFunc, traits streamtest.Traits) {
	for name, open := range map[string]openFunc{"plain": open, "wrapped": wrapped(open)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			streamtest.Test(t, open, traits)
		})
	}
}

// wrapped puts a wrapper that overrides nothing around the transport of each client.
func wrapped(open openFunc) openFunc {
	return func(t *testing.T) *stream.Client {
		c := stream.New(struct{ stream.Transport }{open(t).Transport()})
		t.Cleanup(func() { c.Close() })
		return c
	}
}

func openDirectory(t *testing.T) *stream.Client {
	e, err := engine.Open(t.TempDir(), engine.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { e.Close() })
	return e.Client
}

func openBrokers(t *testing.T) *stream.Client {
	n, err := servertest.StartInMemory(t.TempDir(), 1, nil)
	require.NoError(t, err)
	s, err := client.Dial(client.Options{Brokers: n.Addresses(), Dial: n.Dial})
	require.NoError(t, err)
	t.Cleanup(func() {
		s.Close()
		require.NoError(t, n.Close())
	})
	return s.Client
}

func openListener(t *testing.T) *stream.Client {
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 1})
	k, err := kafkaclient.Dial(kafkaclient.Options{Brokers: c.Addrs()})
	require.NoError(t, err)
	t.Cleanup(func() { k.Close() })
	return k.Client
}

// apacheKafka is the address of an optional Kafka broker to test against. The tests delete all its topics and groups.
// make kafka starts such a broker.
var apacheKafka = os.Getenv("LOGBOOK_TEST_KAFKA")

// openKafka deletes the broker's topics and groups, and returns a client.
func openKafka(t *testing.T) *stream.Client {
	c, err := kgo.NewClient(kgo.SeedBrokers(apacheKafka), kgo.MetadataMinAge(10*time.Millisecond)) // keep kadm's topic cache short-lived
	require.NoError(t, err)
	defer c.Close()
	admin := kadm.NewClient(c)
	groups, err := admin.ListGroups(t.Context())
	require.NoError(t, err)
	for _, g := range groups.Groups() {
		_, err := admin.DeleteGroup(t.Context(), g)
		require.NoError(t, err)
	}
	topics, err := admin.ListTopics(t.Context())
	require.NoError(t, err)
	_, err = admin.DeleteTopics(t.Context(), topics.Names()...)
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		topics, err := admin.ListTopics(t.Context())
		return err == nil && len(topics) == 0
	}, 20*time.Second, 20*time.Millisecond)
	k, err := kafkaclient.Dial(kafkaclient.Options{Brokers: []string{apacheKafka}})
	require.NoError(t, err)
	t.Cleanup(func() { k.Close() })
	return k.Client
}
