package mirror_test

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
	"logbook/engine/mirror"
	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

// eachRoute runs test once for each source and target pair: from a local data directory to each kind of broker, and
// the reverse. Each run gets a unique topic name.
func eachRoute(t *testing.T, test func(t *testing.T, from, to *opener.Log, name string)) {
	cluster := kafkatest.Start(t, kafkatest.Options{})
	brokers := map[string]string{"logbook": "logbook://" + cluster.Server(1).Address(), "kafka": "kafka://" + cluster.Bootstrap()}
	if address := os.Getenv("LOGBOOK_TEST_KAFKA"); address != "" { // set by "make kafka"
		brokers["apache"] = "kafka://" + address
	}
	for kind, address := range brokers {
		t.Run("to "+kind, func(t *testing.T) { t.Parallel(); test(t, directory(t), open(t, address), rand.Text()) })
		t.Run("from "+kind, func(t *testing.T) { t.Parallel(); test(t, open(t, address), directory(t), rand.Text()) })
	}
}

func createTopic(t *testing.T, log *stream.Client, name string, settings topic.Settings, records ...record.Record) *stream.TopicHandle {
	t.Helper()
	h, err := log.Create(t.Context(), stream.Topic{Name: name, Partitions: 1, Settings: settings})
	require.NoError(t, err)
	for _, r := range records {
		_, err = h.Append(t.Context(), r)
		require.NoError(t, err)
	}
	return h
}

func copyAndVerify(t *testing.T, from, to *stream.Client, name string) mirror.Report {
	t.Helper()
	report, err := mirror.Copy(t.Context(), from, to, mirror.Options{Topics: []string{name}})
	require.NoError(t, err)
	require.NoError(t, mirror.Verify(t.Context(), from, to, name))
	return report
}

func TestOpenTransactionHoldsUpTheCopy(t *testing.T) {
	t.Parallel()
	eachRoute(t, func(t *testing.T, from, to *opener.Log, name string) {
		ctx := t.Context()
		h := createTopic(t, from.Client, name, nil, record.Record{Value: []byte("before")})
		p, err := from.TransactionalProducer(ctx, name, stream.TransactionOptions{})
		require.NoError(t, err)
		errAbort, copied := errors.New("abort"), make(chan error, 1)
		require.ErrorIs(t, p.Transact(ctx, func(tx *stream.Transaction) error {
			large := record.Record{Value: make([]byte, 300<<10)}
			// Overflow the producer's batch, which forces it to send a record while the transaction is still open.
			require.NoError(t, tx.Append(ctx, name, large, large))
			_, err := h.Append(ctx, record.Record{Value: []byte("behind")})
			require.NoError(t, err)
			report, err := mirror.Copy(ctx, from.Client, to.Client, mirror.Options{Topics: []string{name}, TransactionWait: -1})
			require.ErrorContains(t, err, name+"/0: an open transaction at offset 1")
			assert.Empty(t, report.Partitions)
			require.ErrorContains(t, mirror.Verify(ctx, from.Client, to.Client, name), "an open transaction at offset 1")

			blocked, release := context.WithCancel(ctx)
			go func() {
				defer release()
				opt := mirror.Options{Topics: []string{name}, Follow: 1, Waiting: func(stream.Partition, int64) { release() }}
				_, err := mirror.Copy(ctx, from.Client, to.Client, opt)
				copied <- err
			}()
			<-blocked.Done()
			return errAbort
		}), errAbort)
		require.NoError(t, <-copied)
		assert.Equal(t, []string{"before", "behind"}, readValues(t, to, name))
		require.NoError(t, mirror.Verify(ctx, from.Client, to.Client, name))
	})
}
