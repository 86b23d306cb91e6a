package kafka_test

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/kafka"
	"logbook/engine/vfs"
)

// startWithACLs starts a broker with the super user root and the given users, and returns root's admin client.
func startWithACLs(t *testing.T, users ...string) (b *broker, admin *kadm.Client) {
	const token = "the brokers' own token"
	b = &broker{t: t, disk: vfs.NewMem(), super: []string{"root"}, edit: func(c *kafka.Config) { c.Token = token }}
	b.open("127.0.0.1:0")
	t.Cleanup(b.close)
	operator := kadm.NewClient(b.client(kgo.SASL(plain("anybody", token))))
	var all []kadm.UpsertSCRAM
	for _, name := range append(users, "root") {
		all = append(all, kadm.UpsertSCRAM{User: name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: name + "'s"})
	}
	_, err := operator.AlterUserSCRAMs(testContext(t), nil, all)
	require.NoError(t, err)
	return b, kadm.NewClient(b.clientFor("root"))
}

func (b *broker) clientFor(name string, opts ...kgo.Opt) *kgo.Client {
	return b.client(append(opts, kgo.SASL(plain(name, name+"'s")))...)
}

func allow(who string, ops ...kadm.ACLOperation) *kadm.ACLBuilder {
	return kadm.NewACLs().Allow("User:" + who).AllowHosts("*").Operations(ops...).ResourcePatternType(kadm.ACLPatternLiteral)
}

// Users can do only what the ACLs allow, and do not see topics that they may not describe.
func TestACLsAreEnforced(t *testing.T) {
	b, admin := startWithACLs(t, "alice", "bob")
	_, err := admin.CreateTopics(testContext(t), 1, 1, nil, "orders", "payroll")
	require.NoError(t, err)
	alice := b.clientFor("alice", kgo.RecordRetries(0))
	write := func(topic string) error {
		return alice.ProduceSync(testContext(t), &kgo.Record{Topic: topic, Value: []byte("x")}).FirstErr()
	}
	assert.ErrorIs(t, write("orders"), kerr.TopicAuthorizationFailed)

	created, err := admin.CreateACLs(testContext(t), allow("alice", kadm.OpWrite).Topics("orders"))
	require.NoError(t, err)
	require.NoError(t, created[0].Err)
	alice = b.clientFor("alice", kgo.RecordRetries(0))
	assert.NoError(t, write("orders"))
	assert.ErrorIs(t, write("payroll"), kerr.TopicAuthorizationFailed)

	topics, err := kadm.NewClient(alice).ListTopics(testContext(t))
	require.NoError(t, err)
	assert.Equal(t, []string{"orders"}, topics.Names())
	_, err = kadm.NewClient(alice).CreateTopics(testContext(t), 1, 1, nil, "mine")
	require.NoError(t, err)
	topics, err = admin.ListTopics(testContext(t))
	require.NoError(t, err)
	assert.False(t, topics.Has("mine"))

	// A consumer needs permission on both the group and the topic.
	fetch := func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		c := b.clientFor("bob", kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("shipping"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		defer c.Close()
		for {
			f := c.PollFetches(ctx)
			if f.NumRecords() > 0 {
				return nil
			}
			if err := f.Err(); err != nil {
				return err
			}
		}
	}
	assert.ErrorIs(t, fetch(), kerr.TopicAuthorizationFailed)
	_, err = admin.CreateACLs(testContext(t), allow("bob", kadm.OpRead).Topics("orders"))
	require.NoError(t, err)
	assert.ErrorIs(t, fetch(), kerr.GroupAuthorizationFailed)
	_, err = admin.CreateACLs(testContext(t), allow("bob", kadm.OpRead).Groups("shipping"))
	require.NoError(t, err)
	assert.NoError(t, fetch())

	// Changing ACLs requires Alter on the cluster, and ACLs survive a restart.
	described, err := kadm.NewClient(alice).DescribeACLs(testContext(t),
		kadm.NewACLs().AnyResource().Allow().AllowHosts().Operations(kadm.OpAny).ResourcePatternType(kadm.ACLPatternAny))
	require.NoError(t, err)
	assert.ErrorIs(t, described[0].Err, kerr.ClusterAuthorizationFailed)
	created, err = kadm.NewClient(alice).CreateACLs(testContext(t), allow("alice", kadm.OpAll).Topics("payroll"))
	require.NoError(t, err)
	assert.ErrorIs(t, created[0].Err, kerr.ClusterAuthorizationFailed)
	b.restart()
	deleted, err := admin.DeleteACLs(testContext(t), allow("alice", kadm.OpAny).Topics("orders"))
	require.NoError(t, err)
	require.Len(t, deleted[0].Deleted, 1)
	assert.ErrorIs(t, write("orders"), kerr.TopicAuthorizationFailed)
}

// Deleting thousands of ACLs in one request must not scan all ACLs for each filter.
func TestDeleteThousandsOfACLs(t *testing.T) {
	const n = 3000
	b, _ := startWithACLs(t)
	root := b.clientFor("root")
	add, remove := kmsg.NewPtrCreateACLsRequest(), kmsg.NewPtrDeleteACLsRequest()
	for i := range n {
		name := fmt.Sprintf("t%d.", i)
		x := kmsg.NewCreateACLsRequestCreation()
		x.ResourceType, x.ResourceName, x.ResourcePatternType = kmsg.ACLResourceTypeTopic, name, kmsg.ACLResourcePatternTypeLiteral+kmsg.ACLResourcePatternType(i%2)
		x.Principal, x.Host, x.Operation, x.PermissionType = "User:alice", "*", kmsg.ACLOperationRead, kmsg.ACLPermissionTypeAllow
		add.Creations = append(add.Creations, x)
		f := kmsg.NewDeleteACLsRequestFilter()
		f.ResourceType, f.ResourceName, f.Operation, f.PermissionType = kmsg.ACLResourceTypeAny, &name, kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
		f.ResourcePatternType = []kmsg.ACLResourcePatternType{kmsg.ACLResourcePatternTypeAny, kmsg.ACLResourcePatternTypeMatch, x.ResourcePatternType}[i%3]
		remove.Filters = append(remove.Filters, f)
	}
	_, err := add.RequestWith(testContext(t), root)
	require.NoError(t, err)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	r, err := remove.RequestWith(testContext(t), root)
	runtime.ReadMemStats(&after)
	require.NoError(t, err)
	assert.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(n*30_000), "bytes allocated; listing all ACLs for each filter takes ten times as many")
	for i, x := range r.Results {
		require.Len(t, x.MatchingACLs, 1, i)
		require.Equal(t, add.Creations[i].ResourceName, x.MatchingACLs[0].ResourceName)
	}
}

// Without super users ACLs are not enforced, so creating one is an error.
func TestCreateACLsFailsIfDisabled(t *testing.T) {
	b := start(t, nil)
	created, err := kadm.NewClient(b.client()).CreateACLs(testContext(t), allow("alice", kadm.OpWrite).Topics("orders"))
	require.NoError(t, err)
	assert.ErrorIs(t, created[0].Err, kerr.SecurityDisabled)
}

// A client over its quota is throttled, and other clients are not.
func TestQuotas(t *testing.T) {
	b := start(t, nil)
	admin := kadm.NewClient(b.client())
	client := "importer"
	entity := kadm.ClientQuotaEntity{{Type: "client-id", Name: &client}}
	altered, err := admin.AlterClientQuotas(testContext(t), []kadm.AlterClientQuotaEntry{{
		Entity: entity, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 20_000}, {Key: "consumer_byte_rate", Value: 50_000}},
	}})
	require.NoError(t, err)
	require.NoError(t, altered[0].Err)
	described, err := admin.DescribeClientQuotas(testContext(t), true, []kadm.DescribeClientQuotaComponent{{
		Type: "client-id", MatchType: kmsg.QuotasMatchTypeExact, MatchName: &client,
	}})
	require.NoError(t, err)
	require.Len(t, described, 1)
	assert.Equal(t, kadm.ClientQuotaValues{{Key: "consumer_byte_rate", Value: 50_000}, {Key: "producer_byte_rate", Value: 20_000}}, described[0].Values)

	type pause struct {
		key int16
		ms  int32
	}
	pauses := make(chan pause, 100)
	send := func(name string) {
		c := b.client(kgo.ClientID(name), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.WithHooks(throttleHook(func(d time.Duration) {
			pauses <- pause{0, int32(d.Milliseconds())}
		})))
		require.NoError(t, c.ProduceSync(testContext(t), &kgo.Record{Topic: "bulk", Value: make([]byte, 22_000)}).FirstErr())
	}
	send("another")
	assert.Empty(t, pauses)
	send("importer")
	require.Len(t, pauses, 1)
	assert.InDelta(t, 100, (<-pauses).ms, 90, "22 kB at a quota of 20 kB/s")

	for _, bad := range []kadm.AlterClientQuotaEntry{
		{Entity: entity, Ops: []kadm.AlterClientQuotaOp{{Key: "requests", Value: 10}}},
		{Entity: entity, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: -10}}},
		{Entity: kadm.ClientQuotaEntity{{Type: "ip"}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 10}}},
	} {
		altered, err := admin.AlterClientQuotas(testContext(t), []kadm.AlterClientQuotaEntry{bad})
		require.NoError(t, err)
		assert.ErrorIs(t, altered[0].Err, kerr.InvalidRequest)
	}
	_, err = admin.AlterClientQuotas(testContext(t), []kadm.AlterClientQuotaEntry{{
		Entity: entity, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Remove: true}, {Key: "consumer_byte_rate", Remove: true}},
	}})
	require.NoError(t, err)
	assert.Empty(t, b.svc.Image().Quotas())
}

type throttleHook func(time.Duration)

func (f throttleHook) OnBrokerThrottle(_ kgo.BrokerMetadata, d time.Duration, _ bool) { f(d) }

// Strimzi sets request and mutation quotas for its users. They must be enforced and survive a restart.
func TestRequestAndMutationQuotas(t *testing.T) {
	b := start(t, nil)
	id := "busy"
	admin := kadm.NewClient(b.client(kgo.ClientID(id)))
	entity := kadm.ClientQuotaEntity{{Type: "client-id", Name: &id}}
	altered, err := admin.AlterClientQuotas(testContext(t), []kadm.AlterClientQuotaEntry{{
		Entity: entity, Ops: []kadm.AlterClientQuotaOp{{Key: "request_percentage", Value: 200}, {Key: "controller_mutation_rate", Value: 2}},
	}})
	require.NoError(t, err)
	require.NoError(t, altered[0].Err)
	b.restart()
	described, err := admin.DescribeClientQuotas(testContext(t), true, []kadm.DescribeClientQuotaComponent{{
		Type: "client-id", MatchType: kmsg.QuotasMatchTypeExact, MatchName: &id,
	}})
	require.NoError(t, err)
	require.Len(t, described, 1)
	assert.Equal(t, kadm.ClientQuotaValues{{Key: "controller_mutation_rate", Value: 2}, {Key: "request_percentage", Value: 200}}, described[0].Values)
	q := kmsg.NewPtrCreateTopicsRequest()
	qt := kmsg.NewCreateTopicsRequestTopic()
	qt.Topic, qt.NumPartitions, qt.ReplicationFactor = "wide", 3, 1
	q.Topics = append(q.Topics, qt)
	r, err := q.RequestWith(testContext(t), b.client(kgo.ClientID(id)))
	require.NoError(t, err)
	require.Zero(t, r.Topics[0].ErrorCode)
	assert.Positive(t, r.ThrottleMillis)
}

func TestRuleForANetworkDeniesItsClients(t *testing.T) {
	b, admin := startWithACLs(t, "alice")
	_, err := admin.CreateTopics(testContext(t), 1, 1, nil, "orders")
	require.NoError(t, err)

	create := func(rule *kadm.ACLBuilder) error {
		created, err := admin.CreateACLs(testContext(t), rule.Topics("orders"))
		require.NoError(t, err)
		return created[0].Err
	}
	deny := func(host string) error {
		return create(kadm.NewACLs().Deny("User:alice").DenyHosts(host).
			Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternLiteral))
	}
	write := func() error {
		alice := b.clientFor("alice", kgo.RecordRetries(0))
		return alice.ProduceSync(testContext(t), &kgo.Record{Topic: "orders"}).FirstErr()
	}

	require.NoError(t, create(allow("alice", kadm.OpWrite)))
	require.NoError(t, deny("10.0.0.0/8"))
	assert.ErrorIs(t, deny("localhost"), kerr.InvalidRequest)
	assert.NoError(t, write())

	require.NoError(t, deny("127.0.0.0/8"))
	assert.ErrorIs(t, write(), kerr.TopicAuthorizationFailed)
}
