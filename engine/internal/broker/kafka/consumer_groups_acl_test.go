package kafka_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// patternMember is a member of the KIP-848 group "g" that subscribes to "t-.*".
type patternMember struct {
	b      *broker
	user   string
	client *kgo.Client
	epoch  int32
	owned  []kmsg.ConsumerGroupHeartbeatRequestTopic
}

// heartbeat returns the sorted topics that the member owns afterwards.
func (m *patternMember) heartbeat() (topics []string) {
	t := m.b.t
	q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	q.Group, q.MemberID, q.MemberEpoch = "g", m.user, m.epoch
	q.Topics = append([]kmsg.ConsumerGroupHeartbeatRequestTopic{}, m.owned...)
	if m.epoch == 0 {
		q.SubscribedTopicRegex, q.RebalanceTimeoutMillis = new("t-.*"), 60_000
	}
	ctx := testContext(t)
	r, err := q.RequestWith(ctx, m.client)
	for err == nil && r.ErrorCode == kerr.CoordinatorNotAvailable.Code { // the broker is starting
		r, err = q.RequestWith(ctx, m.client)
	}
	require.NoError(t, err)
	require.NoError(t, kerr.ErrorForCode(r.ErrorCode))

	m.epoch = r.MemberEpoch
	if r.Assignment != nil {
		m.owned = nil
		for _, x := range r.Assignment.Topics {
			m.owned = append(m.owned, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: x.TopicID, Partitions: x.Partitions})
		}
	}
	for _, x := range m.owned {
		topics = append(topics, m.b.svc.Image().TopicByID(x.TopicID).Name)
	}
	slices.Sort(topics)
	return topics
}

func TestPatternMatchesOnlyPermittedTopics(t *testing.T) {
	b, admin := startWithACLs(t, "alice", "bob")
	_, err := admin.CreateTopics(testContext(t), 1, 1, nil, "t-alice", "t-bob", "t-secret")
	require.NoError(t, err)
	grant := func(acl *kadm.ACLBuilder) {
		_, err := admin.CreateACLs(testContext(t), acl)
		require.NoError(t, err)
	}
	member := func(user string) *patternMember {
		grant(allow(user, kadm.OpRead).Groups("g").Topics("t-" + user))
		return &patternMember{b: b, user: user, client: b.clientFor(user)}
	}
	alice, bob := member("alice"), member("bob")
	eachReadsItsOwn := func() {
		for range 2 {
			assert.Equal(t, []string{"t-alice"}, alice.heartbeat())
			assert.Equal(t, []string{"t-bob"}, bob.heartbeat())
		}
	}
	eachReadsItsOwn()

	q := &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"g"}}
	r, err := q.RequestWith(testContext(t), alice.client)
	require.NoError(t, err)
	var described []string
	for _, m := range r.Groups[0].Members {
		for _, x := range slices.Concat(m.Assignment.TopicPartitions, m.TargetAssignment.TopicPartitions) {
			described = append(described, x.Topic)
		}
	}
	assert.Equal(t, []string{"t-alice", "t-alice"}, described)

	secret := allow("bob", kadm.OpRead).Topics("t-secret")
	grant(secret)
	assert.Equal(t, []string{"t-bob", "t-secret"}, bob.heartbeat())
	_, err = admin.DeleteACLs(testContext(t), secret)
	require.NoError(t, err)
	eachReadsItsOwn()

	b.restart()
	alice.client, bob.client = b.clientFor("alice"), b.clientFor("bob")
	eachReadsItsOwn()
}
