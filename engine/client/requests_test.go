package client_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/wire"
)

// If a response is lost, the retry may find that the first attempt succeeded. DeleteTopic then returns nil, and
// CreateTopic says in its error that it may have created the topic.
func TestTopicChangeWithLostResponse(t *testing.T) {
	for _, lost := range []int32{0, 1} {
		var asked atomic.Int32
		c := dial(t, client.Options{}, startFakeBroker(t, func(self string, e wire.Envelope) (string, any) {
			switch {
			case e.Type == "metadata":
				return e.Type, metadata(self)
			case asked.Add(1) <= lost:
				return "", nil
			case e.Type == "create_topic":
				return "error", wire.Error{Code: wire.TopicExists, Message: "it exists"}
			}
			return "error", wire.Error{Code: wire.UnknownTopic, Message: "there is none"}
		}))
		_, err := c.CreateTopic(t.Context(), wire.CreateTopic{Name: "t", Partitions: 1})
		we := &wire.Error{}
		require.ErrorAs(t, err, &we)
		assert.Equal(t, wire.TopicExists, we.Code)
		assert.Equal(t, lost == 1, we.Message != "it exists", we.Message)

		asked.Store(0)
		err = c.DeleteTopic(t.Context(), "t")
		if lost == 1 {
			require.NoError(t, err, "the topic is gone")
		} else {
			require.ErrorContains(t, err, "there is none")
		}
	}
}

// If the first metadata lookup does not find the topic, OpenTopic creates it at once instead of retrying the lookup.
func TestOpenTopicDoesNotRetryTheLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lookups := 0
		w := &fakeCluster{dials: map[string]int{}, answer: map[string]func(int, wire.Envelope) (string, any){
			"a:1": func(_ int, e wire.Envelope) (string, any) {
				switch e.Type {
				case "metadata":
					lookups++
					return "error", wire.Error{Code: wire.UnknownTopic}
				case "create_topic":
					return e.Type, wire.CreateTopicReply{Topic: wire.Topic{Name: "flights", Partitioner: "murmur2", Partitions: make([]wire.Partition, 2)}}
				}
				return e.Type, wire.HelloReply{Broker: 1, Version: wire.Version}
			},
		}}
		_, err := w.client(t, time.Minute, "a:1").Stream().OpenTopic(t.Context(), "flights", 2, nil)
		require.NoError(t, err)
		assert.Equal(t, 1, lookups)
	})
}

// CreateTopic retries while running brokers are fenced, but does not wait for a broker that is down.
func TestCreateTopicWhileBrokersAreFenced(t *testing.T) {
	for name, tc := range map[string]struct {
		rejection        wire.Error
		secondBrokerDown bool
		replication      int
		wantRetry        bool
	}{
		"all brokers are running":     {wire.Error{Code: wire.NoEligible}, false, 1, true},
		"one of two replicas is down": {wire.Error{Code: wire.NoEligible}, true, 0, true},
		"the only replica is down":    {wire.Error{Code: wire.NoEligible}, true, 1, false},
		"more replicas than brokers":  {wire.Error{Code: wire.BadRequest}, false, 5, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var attempts atomic.Int32
			handle := func(_ int, e wire.Envelope) (string, any) {
				switch e.Type {
				case "metadata":
					return e.Type, metadataWithLeader(1, 0)
				case "create_topic":
					if attempts.Add(1) <= 10 {
						return "error", tc.rejection
					}
					return e.Type, wire.CreateTopicReply{}
				}
				return e.Type, wire.HelloReply{Broker: 1, Version: wire.Version}
			}
			w := &fakeCluster{dials: map[string]int{}, answer: map[string]func(int, wire.Envelope) (string, any){"a:1": handle, "b:1": handle}}
			if tc.secondBrokerDown {
				delete(w.answer, "b:1")
			}
			_, err := w.client(t, time.Minute, "a:1").CreateTopic(t.Context(), wire.CreateTopic{Name: "flights", Partitions: 2, Replication: tc.replication})
			if tc.wantRetry {
				require.NoError(t, err, name)
				return
			}
			var got *wire.Error
			require.ErrorAs(t, err, &got, name)
			assert.Equal(t, tc.rejection.Code, got.Code, name)
			assert.EqualValues(t, 1, attempts.Load(), name)
		})
	}
}
