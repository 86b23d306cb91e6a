package kafka_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
)

// wrongBroker starts each difference that TestWrongBrokerSameAsApacheKafka reports.
const wrongBroker = "wrong broker, "

// clusterFields matches the only fields in which two clusters cannot agree.
var clusterFields = regexp.MustCompile(`^(TopicID|Port)$`)

// TestWrongBrokerSameAsApacheKafka sends each request that needs a leader or a coordinator to the
// brokers that are not it, as clients do after a failover. It compares whole responses, because
// some clients read a failed one as if it had succeeded.
func TestWrongBrokerSameAsApacheKafka(t *testing.T) {
	addresses := strings.Split(os.Getenv("LOGBOOK_TEST_KAFKA"), ",")
	if len(addresses) != 3 {
		t.Skip("LOGBOOK_TEST_KAFKA lists no three brokers; engine/internal/devtools/judges/run compare starts them")
	}
	them := newComparedCluster(t, addresses)
	us := newComparedCluster(t, kafkatest.Start(t, kafkatest.Options{Brokers: 3}).Addrs())
	c := newComparison(t, them.brokers[0], wrongBroker, clusterFields)

	for _, to := range []struct {
		role  string
		id    func(*comparedCluster) int32
		cases func(*comparedCluster) []requestCase
	}{
		{"a follower", func(*comparedCluster) int32 { return 2 }, leaderCases},
		{"no replica", func(*comparedCluster) int32 { return 3 }, leaderCases},
		{"no coordinator", func(c *comparedCluster) int32 { return c.group%3 + 1 }, groupCases},
		{"no coordinator", func(c *comparedCluster) int32 { return c.txn%3 + 1 }, txnCases},
	} {
		ours := to.cases(us)
		for i, q := range to.cases(them) {
			q.name += " to " + to.role
			versions := c.versions(q)
			assert.NotEmpty(t, versions, q.name)

			for _, v := range versions {
				c.check(q, v, them.send(to.id(them), q.make(v)), us.send(to.id(us), ours[i].make(v)))
			}
		}
	}
	c.finish()
}

// comparedCluster is three brokers with topic t, which broker 1 leads and broker 2 follows.
// Group g has a committed offset there, and transactional ID x has a producer.
type comparedCluster struct {
	t          *testing.T
	brokers    []*target
	topicID    [16]byte
	group, txn int32 // the coordinators
	producerID int64
	epoch      int16
	sessions   int
}

func newComparedCluster(t *testing.T, addresses []string) *comparedCluster {
	k, err := kgo.NewClient(kgo.SeedBrokers(addresses...), kgo.TransactionalID("x"))
	require.NoError(t, err)
	defer k.Close()
	admin := kadm.NewClient(k)
	ctx := t.Context()
	await := func(condition func() bool) {
		t.Helper()
		require.Eventually(t, condition, time.Minute, 100*time.Millisecond)
	}

	await(func() bool {
		r, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(ctx, k)
		return err == nil && len(r.Brokers) == 3
	})
	createAssigned(t, k, 1, 2)

	c := &comparedCluster{t: t}
	for _, address := range addresses {
		b := &target{tcpDialer(address), map[string][16]byte{}}
		await(func() bool { return b.topicID("t") != [16]byte{} })
		c.brokers = append(c.brokers, b)
		c.topicID = b.topicID("t")
	}

	offsets := kadm.Offsets{"t": {0: {Topic: "t", At: 5}}}
	await(func() bool { return admin.CommitAllOffsets(ctx, "g", offsets) == nil })
	c.producerID, c.epoch, err = k.ProducerID(ctx)
	require.NoError(t, err)

	coordinator := func(r kadm.FindCoordinatorResponse) int32 {
		require.NoError(t, r.Err)
		return r.NodeID
	}
	c.group = coordinator(admin.FindGroupCoordinators(ctx, "g")["g"])
	c.txn = coordinator(admin.FindTxnCoordinators(ctx, "x")["x"])
	return c
}

func (c *comparedCluster) send(id int32, q kmsg.Request) kmsg.Response {
	nc, err := c.brokers[id-1].dial()
	require.NoError(c.t, err)
	defer nc.Close()

	// An acknowledgement needs a share session on its connection.
	if ack, ok := q.(*kmsg.ShareAcknowledgeRequest); ok {
		open := &kmsg.ShareFetchRequest{GroupID: ack.GroupID, MemberID: ack.MemberID}
		opened := exchangeOn(nc, open, ack.Version).(*kmsg.ShareFetchResponse)
		require.NoError(c.t, kerr.ErrorForCode(opened.ErrorCode))
	}

	r := exchangeOn(nc, q, q.GetVersion())
	require.NotNil(c.t, r, "no response to %s %d", kmsg.NameForKey(q.Key()), q.GetVersion())
	return r
}

// newMemberID returns an unused ID in the format that Kafka requires, a UUID in Base64.
func (c *comparedCluster) newMemberID() string {
	c.sessions++
	return fmt.Sprintf("%021dA", c.sessions)
}
