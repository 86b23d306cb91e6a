package kafkaclient_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// brokerAddress returns Apache Kafka's address if the test runs under the with-kafka script. Otherwise it starts a
// Logbook broker.
func brokerAddress(t testing.TB) string {
	if address := os.Getenv("LOGBOOK_TEST_KAFKA"); address != "" {
		return address
	}
	return kafkatest.Start(t, kafkatest.Options{}).Bootstrap()
}

func TestMemberAcrossErrorsSeeksAndFailover(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, Topics: map[string]int{"t": 1}})
	m, err := dial(t, c.Addrs()...).JoinGroup(ctx, "g", stream.MemberOptions{Topics: []string{"t"}})
	require.NoError(t, err)
	for i, fault := range []func(){
		func() {},
		func() { c.FailRequests(kafkatest.Requests{Type: "Fetch", Count: 2}, "NOT_LEADER_OR_FOLLOWER") },
		func() { c.DropResponses(kafkatest.Requests{Type: "Fetch"}) },
		func() { require.NoError(t, m.Seek(stream.Partition{Topic: "t"}, 3)) },
		func() { c.Stop(c.Leader("t", 0)) },
	} {
		fault()
		c.Produce("t", "x")
		got, err := m.Fetch(ctx, 1)
		require.NoError(t, err)
		require.EqualValues(t, i, got[0].Offset)
		require.NoError(t, m.Commit(ctx))
	}
}

func TestTopicRecreatedByAnotherClient(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	address, name := brokerAddress(t), rand.Text()
	k, admin := dial(t, address), dial(t, address)
	h, err := k.CreateTopic(ctx, name, 1, nil)
	require.NoError(t, err)
	m, err := k.JoinGroup(ctx, name, stream.MemberOptions{Topics: []string{name}})
	require.NoError(t, err)
	for i := range 4 {
		if i == 2 {
			require.NoError(t, admin.DeleteTopic(ctx, name))
			_, err = admin.CreateTopic(ctx, name, 1, nil)
			require.NoError(t, err)
		}
		_, err := h.Append(ctx, record.Record{Value: fmt.Append(nil, i)})
		require.NoError(t, err)
		got, err := m.Fetch(ctx, 1)
		for err != nil { // Fetch may first report that the topic was deleted
			require.ErrorContains(t, err, "UNKNOWN_TOPIC")
			got, err = m.Fetch(ctx, 1)
		}
		require.Equal(t, fmt.Sprint(i), string(got[0].Value))
	}
	require.NoError(t, m.Commit(ctx))
}

// Close must not race with a pending partition assignment, or wait for an unresponsive broker.
func TestSessionClose(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"t": 2}})
	transport := dial(t, c.Addrs()...).Transport().(stream.SessionTransport)
	const rounds = 20
	for round := range rounds {
		s, err := transport.OpenFetchSession()
		require.NoError(t, err)
		q := stream.Fetch{Partition: stream.Partition{Topic: "t"}, Offset: int64(round), MaxWait: time.Minute}
		_, err = s.Fetch(t.Context(), q) // the first fetch adds partition 0 to the franz-go consumer
		require.NoError(t, err)
		_, err = transport.(stream.Transport).Produce(t.Context(), q.Partition, stream.AcksDefault, make([]record.Record, 1))
		require.NoError(t, err)
		f, err := s.Fetch(t.Context(), q) // franz-go now has a fetch session on the broker
		require.NoError(t, err)
		require.Len(t, f.Records, 1)
		_, err = s.Fetch(t.Context(), stream.Fetch{Partition: stream.Partition{Topic: "t", ID: 1}})
		require.NoError(t, err)
		// franz-go is now adding partition 1 in the background. Vary the delay, so that Close races with it differently in
		// each round.
		time.Sleep(time.Duration(round) * time.Millisecond / 2)
		if round == rounds-1 {
			for _, kind := range []string{"ApiVersions", "Metadata", "Fetch"} {
				c.DelayRequests(kafkatest.Requests{Type: kind, Count: -1}, time.Hour)
			}
		}
		s.Close()
	}
}
