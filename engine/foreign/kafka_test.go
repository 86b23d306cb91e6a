package foreign_test

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/foreign"
	"logbook/engine/mirror"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// writeOpenTransactions returns a Kafka directory whose partition orders-0 has an ongoing transaction at offset 1 and one
// in PrepareCommit at offset 2, between two plain records.
func writeOpenTransactions(t *testing.T) string {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "meta.properties"), []byte("node.id=1\n"), 0o600))
	write := func(partition string, batches ...[]byte) {
		var data []byte
		for i, b := range batches {
			record.V2.Assign(b, int64(i), 0)
			data = append(data, b...)
		}
		require.NoError(t, os.MkdirAll(filepath.Join(dir, partition), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, partition, fmt.Sprintf("%020d.log", 0)), data, 0o600))
	}
	batch := func(producer int64, r record.Record) []byte {
		e := record.Encoding{Timestamp: time.UnixMilli(1)}
		if producer > 0 {
			e.Producer, e.Transactional = &record.Producer{ID: producer}, true
		}
		frame, err := record.V2.AppendFrames(nil, []record.Record{r}, e)
		require.NoError(t, err)
		return frame
	}
	value := func(v string) record.Record { return record.Record{Value: []byte(v)} }
	state := func(id string, producer int64, state byte) record.Record {
		v := binary.BigEndian.AppendUint64([]byte{0, 0}, uint64(producer))
		v = append(v, 0, 0, 0, 0, 0, 0, state) // producer epoch (2 bytes), transaction timeout (4 bytes), state
		return record.Record{Key: append([]byte{0, 0, 0, byte(len(id))}, id...), Value: v}
	}
	write("orders-0", batch(0, value("a")), batch(1, value("open")), batch(2, value("b")), batch(0, value("c")))
	write("__transaction_state-0", batch(0, state("one", 1, 1)), batch(0, state("two", 2, 2)))
	return dir
}

// importOrders copies and verifies a Kafka directory, and returns the values that reached the target.
func importOrders(t *testing.T, dir string) (values []string, copyErr, verifyErr error) {
	d, err := foreign.Open(foreign.Kafka, dir, foreign.Options{})
	require.NoError(t, err)
	defer d.Close()
	target, err := engine.Open(t.TempDir(), engine.Options{})
	require.NoError(t, err)
	defer target.Close()
	_, copyErr = mirror.Copy(t.Context(), stream.New(d), target.Client, mirror.Options{Topics: []string{"orders"}, TransactionWait: -1})
	orders, err := target.Topic(t.Context(), "orders")
	require.NoError(t, err)
	for r, err := range orders.Records(t.Context(), 0, 0) {
		require.NoError(t, err)
		values = append(values, string(r.Value))
	}
	return values, copyErr, mirror.Verify(t.Context(), stream.New(d), target.Client, "orders")
}

// When importing from a stopped Kafka broker, the records after an open transaction are copied too. A transaction in
// the PrepareCommit state counts as committed.
func TestOpenTransactionsOfStoppedKafka(t *testing.T) {
	values, copyErr, verifyErr := importOrders(t, writeOpenTransactions(t))
	assert.NoError(t, copyErr)
	assert.NoError(t, verifyErr)
	assert.Equal(t, []string{"a", "b", "c"}, values)
}
