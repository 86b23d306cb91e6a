package stream_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/kafkaclient"
	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// commitReplayer is a transport that resends the first transaction's commit request while the second transaction is
// open, and then makes the second transaction fail.
type commitReplayer struct {
	stream.Transport
	writers []stream.ProducerID
	begins  int
}

var errInterrupted = errors.New("interrupted after the first write")

func (r *commitReplayer) BeginProducer(ctx context.Context, p stream.ProducerID, timeout time.Duration) (stream.ProducerID, error) {
	r.begins++
	return r.Transport.BeginProducer(ctx, p, timeout)
}

func (r *commitReplayer) ProduceInTransaction(ctx context.Context, by stream.ProducerID, p stream.Partition, batch []byte) error {
	err := r.Transport.ProduceInTransaction(ctx, by, p, batch)
	if r.writers = append(r.writers, by); len(r.writers) == 2 && err == nil {
		_, err := r.EndTransaction(ctx, r.writers[0], true)
		return errors.Join(errInterrupted, err)
	}
	return err
}

func TestDelayedCommitDoesNotAffectTheNextTransaction(t *testing.T) {
	cluster, ctx := kafkatest.Start(t, kafkatest.Options{}), t.Context()
	native, err := client.Dial(client.Options{Brokers: []string{cluster.Server(1).Address()}})
	require.NoError(t, err)
	defer native.Close()
	kafka, err := kafkaclient.Dial(kafkaclient.Options{Brokers: cluster.Addrs()})
	require.NoError(t, err)
	defer kafka.Close()
	for name, transport := range map[string]stream.Transport{"embedded": openDirectory(t).Transport(), "native": native.Transport(), "kafka": kafka.Transport()} {
		replayer := &commitReplayer{Transport: transport}
		c, begins := stream.New(replayer), 3
		if name != "kafka" {
			// These transports bump the producer epoch when they end a transaction. Expect only two BeginProducer
			// (InitProducerId) calls: at the start, and after the failed transaction.
			begins = 2
		}
		topic, err := c.CreateTopic(ctx, name, 1, nil)
		require.NoError(t, err)
		p, err := c.TransactionalProducer(ctx, name, stream.TransactionOptions{})
		require.NoError(t, err)
		for i, want := range []error{nil, errInterrupted, nil} {
			err := p.Transact(ctx, func(tx *stream.Transaction) error { return tx.Append(ctx, name, record.Record{Value: []byte{byte(i)}}) })
			require.ErrorIs(t, err, want, name)
		}
		assert.Equal(t, begins, replayer.begins, name)
		// Wait for the last transaction's markers to be written: starting a producer with the same transactional ID blocks
		// until then.
		_, err = c.TransactionalProducer(ctx, name, stream.TransactionOptions{})
		require.NoError(t, err)
		var got []byte
		for r, err := range topic.Records(ctx, 0, 0) {
			require.NoError(t, err)
			got = append(got, r.Value...)
		}
		assert.Equal(t, []byte{0, 2}, got, name)
	}
}
