package kafkatest_test

import (
	"bytes"
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"logbook/engine/kafkatest"
)

func TestRequestFaults(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"t": 1}})
	p := client(t, c, kgo.DisableIdempotentWrite(), kgo.DefaultProduceTopic("t"))
	send := func(value string) error { return p.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr() }
	c.FailRequests(kafkatest.Requests{Type: "Produce", ClientID: "another"}, "NOT_LEADER_OR_FOLLOWER")
	c.FailRequests(kafkatest.Requests{Type: "produce", Count: 2}, "INVALID_RECORD")
	c.DuplicateRequests(kafkatest.Requests{Type: "Produce"})
	c.DelayRequests(kafkatest.Requests{Type: "Produce"}, time.Hour)
	for range 2 {
		require.ErrorIs(t, send("refused"), kerr.InvalidRecord)
	}
	require.NoError(t, send("twice"))
	done := make(chan error)
	go func() { done <- send("late") }()
	require.Eventually(t, func() bool { return c.PendingFaults() == 1 }, 30*time.Second, time.Millisecond)
	assert.Equal(t, []string{"twice", "twice"}, c.Values("t"))
	c.Heal()
	require.NoError(t, <-done)
	assert.Equal(t, []string{"twice", "twice", "late"}, c.Values("t"))
}

func TestEvictWithTheConsumerProtocolAndAToken(t *testing.T) {
	const token = "a-token-for-this-test"
	c := kafkatest.Start(t, kafkatest.Options{Token: token, Topics: map[string]int{"t": 1}})
	k := client(t, c, kgo.SASL(plain.Auth{User: "app", Pass: token}.AsMechanism()))
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	q.Group, q.MemberID, q.RebalanceTimeoutMillis = "g", "m", 10000
	q.SubscribedTopicNames, q.Topics = []string{"t"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	r, err := q.RequestWith(ctx, k)
	require.NoError(t, err)
	require.Equal(t, []string{"m"}, c.Members("g"))
	c.Evict("g")
	q.MemberEpoch = r.MemberEpoch
	r, err = q.RequestWith(ctx, k)
	require.NoError(t, err)
	assert.Equal(t, kerr.UnknownMemberID.Code, r.ErrorCode)
}

func TestTheManualShowsTheExample(t *testing.T) {
	manual, err := os.ReadFile("../../docs/testing-your-program.md")
	require.NoError(t, err)
	example, err := os.ReadFile("billing_test.go")
	require.NoError(t, err)
	assert.True(t, bytes.Contains(manual, example), "copy billing_test.go into the manual")
}
