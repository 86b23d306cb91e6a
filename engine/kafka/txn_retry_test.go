package kafka_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
