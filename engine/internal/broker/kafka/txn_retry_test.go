package kafka_test

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"logbook/engine/kafkatest"
	"logbook/engine/record"
)

// A batch with the sequence numbers of an ended transaction gets UNKNOWN_PRODUCER_ID, from which
// librdkafka recovers. OUT_OF_ORDER_SEQUENCE_NUMBER would be fatal to it.
func TestReusedSequenceIsRefused(t *testing.T) {
	restart := func(c *kafkatest.Cluster) {
		c.Stop(1)
		c.Restart(1)
	}
	powerFailure := func(c *kafkatest.Cluster) {
		c.Crash(1)
		c.Restart(1)
	}
	failover := func(c *kafkatest.Cluster) { c.Crash(c.Leader("t", 0)) }

	for name, test := range map[string]struct {
		brokers int
		commit  bool
		fault   func(*kafkatest.Cluster)
	}{
		"abort":                   {brokers: 1},
		"abort and restart":       {brokers: 1, fault: restart},
		"abort and power failure": {brokers: 1, fault: powerFailure},
		"abort and failover":      {brokers: 3, fault: failover},
		"commit":                  {brokers: 1, commit: true},
		"commit and failover":     {brokers: 3, commit: true, fault: failover},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := kafkatest.Start(t, kafkatest.Options{Brokers: test.brokers, InMemory: true})
				c.CreateTopic("t", 1, nil)
				p := newManualProducer(t, c)

				p.begin()
				require.NoError(t, p.write(0))
				require.NoError(t, p.write(1))
				require.NoError(t, p.end(p.client, test.commit))
				time.Sleep(time.Second)
				earlier := c.Values("t")

				if test.fault != nil {
					test.fault(c)
					time.Sleep(5 * time.Second)
					p.client = p.connect()
				}

				p.begin()
				assert.ErrorIs(t, p.write(0), kerr.UnknownProducerID)
				assert.ErrorIs(t, p.write(1), kerr.UnknownProducerID)

				// Recover as librdkafka does.
				require.NoError(t, p.end(p.client, false))
				p.bumpEpoch()
				p.begin()
				require.NoError(t, p.write(0))
				require.NoError(t, p.write(0), "a retry within the transaction")
				require.NoError(t, p.end(p.client, true))
				time.Sleep(time.Second)
				assert.Equal(t, append(earlier, "0"), c.Values("t"))
			})
		})
	}
}

// manualProducer writes transactions to topic t, one request at a time and without KIP-890.
type manualProducer struct {
	t       *testing.T
	cluster *kafkatest.Cluster
	client  *kgo.Client
	txnID   string
	id      int64
	epoch   int16
}

func newManualProducer(t *testing.T, c *kafkatest.Cluster) *manualProducer {
	p := &manualProducer{t: t, cluster: c, txnID: "p", id: -1, epoch: -1}
	p.client = p.connect()
	p.bumpEpoch()
	return p
}

// connect returns a new client of the brokers that are running.
func (p *manualProducer) connect() *kgo.Client {
	var running []string
	for i, address := range p.cluster.Addrs() {
		if p.cluster.Server(i+1) != nil {
			running = append(running, address)
		}
	}
	return client(p.t, p.cluster, kgo.SeedBrokers(running...), kgo.MaxVersions(kversion.V3_6_0()))
}

func (p *manualProducer) bumpEpoch() {
	q := &kmsg.InitProducerIDRequest{
		TransactionalID: &p.txnID, ProducerID: p.id, ProducerEpoch: p.epoch,
		TransactionTimeoutMillis: 60_000,
	}
	r, err := q.RequestWith(testContext(p.t), p.client)
	require.NoError(p.t, err)
	require.NoError(p.t, kerr.ErrorForCode(r.ErrorCode))

	p.id = r.ProducerID
	p.epoch = r.ProducerEpoch
}

func (p *manualProducer) begin() {
	q := &kmsg.AddPartitionsToTxnRequest{
		TransactionalID: p.txnID, ProducerID: p.id, ProducerEpoch: p.epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}},
	}
	r, err := q.RequestWith(testContext(p.t), p.client)
	require.NoError(p.t, err)
	require.NoError(p.t, kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode))
}

func (p *manualProducer) write(sequence int32) error {
	from := record.Producer{ID: p.id, Epoch: p.epoch, BaseSequence: sequence}
	return sendSequenced(p.t, p.client.Broker(p.cluster.Leader("t", 0)), from, &p.txnID)
}

// end sends EndTxn to one broker, or through a client, which finds the coordinator.
func (p *manualProducer) end(to kmsg.Requestor, commit bool) error {
	q := &kmsg.EndTxnRequest{
		TransactionalID: p.txnID, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: commit,
	}
	r, err := q.RequestWith(testContext(p.t), to)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(r.ErrorCode)
}

// The producer lost a connection while its EndTxn was on the way, and retried on a new one.
func TestLateEndTxnLeavesTheNextTransactionOpen(t *testing.T) {
	for _, commit := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c := kafkatest.Start(t, kafkatest.Options{InMemory: true, Topics: map[string]int{"t": 1}})
			p := newManualProducer(t, c)
			p.begin()
			require.NoError(t, p.write(0))
			lost := p.client.Broker(1)

			p.client = p.connect()
			require.NoError(t, p.end(p.client, commit))
			time.Sleep(time.Second)
			want := c.Values("t")
			p.begin()
			require.NoError(t, p.write(1))

			require.ErrorIs(t, p.end(lost, commit), io.EOF)

			require.NoError(t, p.write(2))
			require.NoError(t, p.end(p.client, !commit))
			time.Sleep(time.Second)
			if !commit {
				want = append(want, "1", "2")
			}
			assert.Equal(t, want, c.Values("t"))
		})
	}
}

// The broker that gets the late request has seen neither its retry nor the next transaction begin.
func TestLateEndTxnAfterTheCoordinatorReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true, Topics: map[string]int{"t": 1}})
		p := newManualProducer(t, c)
		admin := kadm.NewClient(client(t, c))
		coordinator := func() int {
			return int(admin.FindTxnCoordinators(t.Context(), p.txnID)[p.txnID].NodeID)
		}
		first := coordinator()
		p.begin()
		require.NoError(t, p.write(0))
		lost := p.client.Broker(first)

		c.Cut(first, first%3+1)
		c.Cut(first, (first+1)%3+1)
		time.Sleep(10 * time.Second)
		p.client = client(t, c, kgo.SeedBrokers(c.Addrs()[first%3]), kgo.MaxVersions(kversion.V3_6_0()))
		require.NoError(t, p.end(p.client, true))
		time.Sleep(time.Second)
		p.begin()

		c.Heal()
		time.Sleep(5 * time.Second)
		_, err := admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, nil)
		require.NoError(t, err)
		time.Sleep(time.Second)
		require.NoError(t, p.write(1))
		admin = kadm.NewClient(client(t, c))
		require.Equal(t, first, coordinator())

		require.ErrorIs(t, p.end(lost, true), io.EOF)

		require.NoError(t, p.end(p.client, false))
		time.Sleep(time.Second)
		assert.Equal(t, []string{"0"}, c.Values("t"))
	})
}

// KafkaJS keeps its connection while the coordinator is away, and never retries an EndTxn.
func TestNamelessClientEndsAfterTheCoordinatorReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, InMemory: true, Topics: map[string]int{"t": 1}})
		p := newManualProducer(t, c)
		admin := kadm.NewClient(client(t, c))
		first := int(admin.FindTxnCoordinators(t.Context(), p.txnID)[p.txnID].NodeID)
		p.begin()
		require.NoError(t, p.write(0))
		kept := client(t, c, kgo.MaxVersions(kversion.V2_0_0()), kgo.ConnIdleTimeout(time.Minute)).Broker(first)
		_, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), kept)
		require.NoError(t, err)

		c.Cut(first, first%3+1)
		c.Cut(first, (first+1)%3+1)
		time.Sleep(10 * time.Second)
		c.Heal()
		time.Sleep(5 * time.Second)
		_, err = kadm.NewClient(client(t, c)).ElectLeaders(t.Context(), kadm.ElectPreferredReplica, nil)
		require.NoError(t, err)
		time.Sleep(time.Second)

		require.NoError(t, p.end(kept, true))
		time.Sleep(time.Second)
		assert.Equal(t, []string{"0"}, c.Values("t"))
	})
}

// A client with a pool of connections may use an older one. Its retry succeeds.
func TestEndTxnOnAnOlderConnectionSucceedsWhenRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.Options{InMemory: true, Topics: map[string]int{"t": 1}})
		p := newManualProducer(t, c)
		older := p.client
		p.client = p.connect()
		p.begin()
		require.NoError(t, p.write(0))

		require.NoError(t, p.end(older, true))
		time.Sleep(time.Second)
		assert.Equal(t, []string{"0"}, c.Values("t"))
	})
}

func TestAbortMakesOnlyLibrdkafkaRenewItsEpoch(t *testing.T) {
	for software, want := range map[[2]string]error{
		{"librdkafka", "2.0.2"}:                             kerr.UnknownProducerID,
		{"confluent-kafka-python", "2.16.2-rdkafka-2.16.0"}: kerr.UnknownProducerID,
		{"confluent-kafka-go", "2.11.1"}:                    kerr.UnknownProducerID,
		{"node-rdkafka", "3.6.0-librdkafka-2.12.0"}:         kerr.UnknownProducerID,
		{"node-rdkafka", "2.14.0-librdkafka-1.9.2"}:         nil,
		{"node-rdkafka", "2.14.0"}:                          nil,
		{"librdkafka", "1.9.2"}:                             nil,
		{"apache-kafka-java", "3.8.0"}:                      nil,
	} {
		synctest.Test(t, func(t *testing.T) {
			c := kafkatest.Start(t, kafkatest.Options{InMemory: true, Topics: map[string]int{"t": 1}})
			p := newManualProducer(t, c)
			named := client(t, c, named(software[0], software[1], kmsg.EndTxn, 1)...)
			p.begin()
			require.NoError(t, p.write(0))

			require.ErrorIs(t, p.end(named, false), want, software)

			p.bumpEpoch()
			p.begin()
			require.NoError(t, p.write(0))
			require.NoError(t, p.end(p.client, true))
			time.Sleep(time.Second)
			assert.Equal(t, []string{"0"}, c.Values("t"))
		})
	}
}

// KafkaJS gives the sequence numbers of a failed send to its next one.
func TestOtherRecordsDoNotPassForARetry(t *testing.T) {
	original := record.Record{
		Key: []byte("k"), Value: []byte{}, Headers: []record.Header{{Key: "id", Value: []byte("1")}},
	}
	for name, tc := range map[string]struct {
		change func(*record.Record)
		want   error
	}{
		"timestamp": {func(r *record.Record) { r.Timestamp = r.Timestamp.Add(time.Second) }, nil},
		"key":       {func(r *record.Record) { r.Key = []byte("other") }, kerr.UnknownProducerID},
		"value":     {func(r *record.Record) { r.Value = []byte("other") }, kerr.UnknownProducerID},
		"tombstone": {func(r *record.Record) { r.Value = nil }, kerr.UnknownProducerID},
		"header":    {func(r *record.Record) { r.Headers = nil }, kerr.UnknownProducerID},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := kafkatest.Start(t, kafkatest.Options{InMemory: true, Topics: map[string]int{"t": 1}})
				original.Timestamp = time.Now()
				changed := original
				tc.change(&changed)
				send := func(last record.Record) error {
					return sendBatch(t, client(t, c).Broker(1), record.Producer{ID: 7}, nil, original, last)
				}
				require.NoError(t, send(original))

				assert.ErrorIs(t, send(changed), tc.want)
				c.Stop(1)
				c.Restart(1)
				time.Sleep(time.Second)
				assert.ErrorIs(t, send(changed), tc.want, "after a restart")
				assert.NoError(t, send(original))
				assert.Len(t, c.Values("t"), 2)
			})
		})
	}
}
