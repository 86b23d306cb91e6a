package main

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"logbook/engine/client"
	"logbook/engine/internal/testkit/txntest"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/wire"
)

// Lag is reported for a group that has never committed. Describing the group, over Logbook's or Kafka's protocol, does
// not reveal a topic that ACLs hide from the caller.
func TestGroupWithoutCommitsAndAForbiddenTopic(t *testing.T) {
	t.Parallel()
	const token = "a token of sixteen and more"
	a, ctx := startBroker(t, "--token", token, "--super-users", "root", "--kafka-external-port", "0"), t.Context()
	root, err := client.New(client.Options{Brokers: []string{a.address}, Token: token})
	require.NoError(t, err)
	defer root.Close()
	for _, name := range []string{"flights", "salaries"} {
		a.must("", "topic", "create", name, "--token", token)
		a.must("a\nb\n", "produce", name, "--token", token)
	}
	require.NoError(t, root.SetPassword(ctx, wire.SetPassword{Name: "alice", Password: "secret"}))
	require.NoError(t, root.ChangeRules(ctx, wire.ChangeRules{Add: []wire.Rule{
		{User: "alice", Operation: "read", Kind: "topic", Name: "flights"}, {User: "alice", Operation: "read", Kind: "group", Name: "g"},
	}}))
	require.NoError(t, root.ResetOffsets(ctx, "g", wire.CommitOffset{Topic: "salaries", Offset: 1}))
	connect := func(user, password string, options ...kgo.Opt) *kgo.Client {
		c, err := kgo.NewClient(append(options, kgo.SeedBrokers(a.kafkaExternal), kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism()))...)
		require.NoError(t, err)
		t.Cleanup(c.Close)
		return c
	}
	member := connect("any", token, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("flights", "salaries"), kgo.DisableAutoCommit())
	require.NoError(t, member.PollFetches(ctx).Err())

	assert.Contains(t, a.must("", "group", "describe", "g", "--token", token), "salaries/0")
	for _, address := range []string{a.address, "kafka://" + a.kafkaExternal} {
		out, stderr, _ := run(t, "", "group", "describe", "g", "-b", address, "--user", "alice", "--token", "secret")
		assert.Regexp(t, `flights/0 +nothing +2 +2 `, out, stderr)
		assert.NotContains(t, out, "salaries")
		_, _, code := run(t, "", "group", "delete-offsets", "g", "salaries", "-b", address, "--token", token)
		assert.Equal(t, exitFailed, code, "the group has a member")
	}
	described, err := (&kmsg.DescribeGroupsRequest{Groups: []string{"g"}}).RequestWith(ctx, connect("alice", "secret"))
	require.NoError(t, err)
	assert.Contains(t, string(described.AppendTo(nil)), "flights")
	assert.NotContains(t, string(described.AppendTo(nil)), "salaries")
}

// Over both protocols, group describe says as much about an open transaction as the caller's ACLs allow.
func TestGroupBehindAnOpenTransaction(t *testing.T) {
	t.Parallel()
	const token = "a token of sixteen and more"
	a, ctx := startBroker(t, "--token", token, "--super-users", "root", "--kafka-external-port", "0"), t.Context()
	root, err := client.New(client.Options{Brokers: []string{a.address}, Token: token})
	require.NoError(t, err)
	defer root.Close()
	a.must("", "topic", "create", "orders", "--token", token)
	producer := txntest.Start(t, root.Stream().Transport(), "billing", 15*time.Minute)
	producer.Append(stream.Partition{Topic: "orders"}, record.Record{})
	a.must("a\nb\n", "produce", "orders", "--token", token)
	require.NoError(t, root.ResetOffsets(ctx, "g", wire.CommitOffset{Topic: "orders"}))
	require.NoError(t, root.SetPassword(ctx, wire.SetPassword{Name: "alice", Password: "secret"}))
	require.NoError(t, root.ChangeRules(ctx, wire.ChangeRules{Add: []wire.Rule{{User: "alice", Operation: "describe", Kind: "group", Name: "g"}}}))
	for _, step := range []struct {
		allow wire.Rule
		want  string
	}{
		{wire.Rule{Operation: "describe", Kind: "topic", Name: "orders"}, ""},
		{wire.Rule{Operation: "read", Kind: "topic", Name: "orders"}, fmt.Sprintf(` \(producer ID %d\)`, producer.ID.ID)},
		{wire.Rule{Operation: "describe", Kind: string(metadata.TransactionResource), Name: "billing"}, ` \(transactional ID "billing", open for \w+\)`},
	} {
		step.allow.User = "alice"
		require.NoError(t, root.ChangeRules(ctx, wire.ChangeRules{Add: []wire.Rule{step.allow}}))
		for _, address := range []string{a.address, "kafka://" + a.kafkaExternal} {
			out, stderr, _ := run(t, "", "group", "describe", "g", "-b", address, "--user", "alice", "--token", "secret")
			assert.Regexp(t, `orders/0 +0 +3 +3 *\norders/0 has an open transaction`+step.want+`, so offsets 0 to 2 cannot be read yet`, out, stderr)
		}
	}
	var report groupReport
	require.NoError(t, json.Unmarshal([]byte(a.must("", "group", "describe", "g", "--json", "--token", token)), &report))
	require.Len(t, report.Blocked, 1)
	assert.Equal(t, "billing", report.Blocked[0].Transaction.TransactionalID)

	producer.End(true)
	assert.NotContains(t, a.must("", "group", "describe", "g", "--token", token), "transaction")
}
