package takeover_test

import (
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/internal/testkit/txntest"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// readFrames returns the batches of a partition directory.
func readFrames(t *testing.T, dir string) (frames []record.Frame) {
	l, err := commitlog.OpenReadOnly(nil, dir, 0)
	require.NoError(t, err)
	defer l.Close()
	in, err := l.NewReader(l.StartOffset())
	require.NoError(t, err)
	for {
		f, err := in.Next()
		if errors.Is(err, io.EOF) {
			return frames
		}
		require.NoError(t, err)
		f, err = record.V2.Parse(slices.Clone(f.Bytes))
		require.NoError(t, err)
		frames = append(frames, f)
	}
}

// appendFrames writes batches to the last segment of a partition directory, as another program would. The leader epoch
// is that of the last batch plus epochBump.
func appendFrames(t *testing.T, dir string, epochBump int32, frames ...[]byte) {
	var next int64
	var epoch int32
	if all := readFrames(t, dir); len(all) > 0 {
		next, epoch = all[len(all)-1].NextOffset(), all[len(all)-1].LeaderEpoch
	}
	data := slices.Concat(frames...)
	record.V2.Assign(data, next, epoch+epochBump)
	segments, err := fs.Glob(os.DirFS(dir), "*.log")
	require.NoError(t, err)
	f, err := os.OpenFile(filepath.Join(dir, segments[len(segments)-1]), os.O_WRONLY|os.O_APPEND, 0)
	require.NoError(t, err)
	_, err = f.Write(data)
	require.NoError(t, errors.Join(err, f.Close()))
}

func appendBatch(t *testing.T, dir string, epochBump int32, records ...record.Record) {
	frame, err := record.V2.AppendFrames(nil, records, record.Encoding{Timestamp: time.Now()})
	require.NoError(t, err)
	appendFrames(t, dir, epochBump, frame)
}

// checkKafkaRules asserts that Kafka can load a partition directory, and can end the next transaction of each producer
// with a coordinator of the given epoch.
func checkKafkaRules(t *testing.T, dir string, coordinatorEpoch int32) {
	t.Helper()
	inTransaction, epochs := map[int64]bool{}, map[int64]int32{}
	for _, f := range readFrames(t, dir) {
		switch m, isMarker := f.Marker(); {
		case isMarker:
			inTransaction[f.ProducerID], epochs[f.ProducerID] = false, m.CoordinatorEpoch
		case f.Attributes.Control():
		case f.Attributes.Transactional():
			inTransaction[f.ProducerID] = true
		default:
			assert.False(t, inTransaction[f.ProducerID], "%s: a plain batch inside a transaction, at offset %d", dir, f.BaseOffset)
		}
	}
	for producer, epoch := range epochs {
		assert.LessOrEqual(t, epoch, coordinatorEpoch, "%s: the coordinator epoch of producer %d", dir, producer)
	}
}

// readValues returns the committed values in partition 0.
func readValues(t *testing.T, c *stream.Client, topic string) (values []string) {
	h, err := c.Topic(t.Context(), topic)
	require.NoError(t, err)
	for r, err := range h.Records(t.Context(), 0, 0) {
		require.NoError(t, err)
		values = append(values, string(r.Value))
	}
	return values
}

// awaitStable waits until partition 0 has no open transaction. Markers are written after a commit is acknowledged.
func awaitStable(t *testing.T, c *stream.Client, topic string) {
	require.Eventually(t, func() bool {
		end, err := browse.FindEnd(t.Context(), c.Transport(), stream.Partition{Topic: topic})
		return err == nil && !end.Blocked()
	}, time.Minute, 10*time.Millisecond, "%s has an open transaction", topic)
}

func value(v string) record.Record { return record.Record{Value: []byte(v)} }

// A producer is in the middle of a transaction when Logbook stops. It either commits all of it later, or is refused.
func TestOpenTransactionAcrossARestart(t *testing.T) {
	t.Parallel()
	orders := stream.Partition{Topic: "orders"}
	for name, c := range map[string]struct {
		between  func(t *testing.T, dir string)
		survives bool
	}{
		"clean stop": {func(*testing.T, string) {}, true},
		"crash": {func(t *testing.T, dir string) { // a crash leaves no trace in __transaction_state
			d, err := kafkadir.Read(dir)
			require.NoError(t, err)
			files, lock, err := kafkadir.TakeOver(d, dir+".logbook", 1, slog.New(slog.DiscardHandler))
			require.NoError(t, err)
			require.NoError(t, errors.Join(files.WriteBack.SaveTransactions(nil), lock.Close()))
		}, true},
		"Kafka ran": {func(t *testing.T, dir string) {
			const noOpRecord = 20
			appendBatch(t, filepath.Join(dir, kafkadir.MetadataTopic+"-0"), 1, record.Record{Value: []byte{1, noOpRecord, 0, 0}})
		}, false},
		"Logbook's state was deleted": {func(t *testing.T, dir string) { require.NoError(t, os.RemoveAll(dir+".logbook")) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := unpackGolden(t)
			var p *txntest.Producer
			withClient(t, dir, func(k *stream.Client) {
				_, err := k.CreateTopic(t.Context(), "orders", 1, nil)
				require.NoError(t, err)
				p = txntest.Start(t, k.Transport(), "billing", 15*time.Minute)
				p.Append(orders, value("first"))
				p.End(true)
				p.Append(orders, value("before"))
			})
			c.between(t, dir)
			withClient(t, dir, func(k *stream.Client) {
				want := []string{"first"}
				p.Transport = k.Transport()
				if c.survives {
					p.Append(orders, value("after"))
					p.End(true)
					want = append(want, "before", "after")
				} else {
					_, err := k.Transport().EndTransaction(t.Context(), p.ID, true)
					assert.Error(t, err)
				}
				awaitStable(t, k, "orders")
				assert.Equal(t, want, readValues(t, k, "orders"))
			})
			checkKafkaRules(t, filepath.Join(dir, "orders-0"), 0)
		})
	}
}

// The first start rewrites the batches of release 1.2 that Kafka rejects. Any start aborts a transaction that no
// coordinator knows.
func TestLogsOfRelease12(t *testing.T) {
	t.Parallel()
	dir := unpackGolden(t)
	withClient(t, dir, func(k *stream.Client) {
		_, err := k.CreateTopic(t.Context(), "orders", 1, nil)
		require.NoError(t, err)
	})
	require.NoError(t, os.Remove(filepath.Join(dir+".logbook", "kafka-logs-upgraded")))
	batch := func(producer int64, sequence int32, records ...record.Record) []byte {
		frame, err := record.V2.AppendFrames(nil, records, record.Encoding{
			KeepOffsets: len(records) == 0, Timestamp: time.Now(), Transactional: len(records) > 0, Producer: &record.Producer{ID: producer, BaseSequence: sequence},
		})
		require.NoError(t, err)
		return frame
	}
	marker, err := record.Marker{ProducerID: 7, Commit: true, CoordinatorEpoch: 1000}.AppendFrame(nil, time.Now())
	require.NoError(t, err)
	log := filepath.Join(dir, "orders-0")
	appendFrames(t, log, 0, batch(7, 0, value("a")), batch(7, 1), marker, batch(8, 0, value("hanging")), batch(7, 2, value("b")), batch(7, 3), marker)
	index := filepath.Join(log, "00000000000000000000.index")
	snapshot := filepath.Join(log, "00000000000000000004.snapshot")
	require.NoError(t, errors.Join(os.WriteFile(index, nil, 0o600), os.WriteFile(snapshot, nil, 0o600)))

	withClient(t, dir, func(k *stream.Client) { assert.Equal(t, []string{"a", "b"}, readValues(t, k, "orders")) })
	checkKafkaRules(t, log, 0)
	assert.NoFileExists(t, index, "without the index, Kafka rebuilds its producer state")
	assert.NoFileExists(t, snapshot)
}
