package kafkadir_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/node"
	"logbook/engine/record"
)

// As in Kafka, a transactional offset commit takes effect only if the transaction commits.
func TestTransactionalOffsetCommits(t *testing.T) {
	p := node.Partition{Topic: "orders", ID: 3}
	commit := func(offset, producer int64) []byte {
		e := record.Encoding{Timestamp: time.UnixMilli(1)}
		if producer > 0 {
			e.Producer, e.Transactional = &record.Producer{ID: producer}, true
		}
		frame, err := record.V2.AppendFrames(nil, []record.Record{kafkadir.CommitRecord("app:web@host-1", p, offset)}, e)
		require.NoError(t, err)
		return frame
	}
	end := func(producer int64, commit bool) []byte {
		frame, err := record.Marker{ProducerID: producer, Commit: commit}.AppendFrame(nil, time.UnixMilli(1))
		require.NoError(t, err)
		return frame
	}
	for name, x := range map[string]struct {
		batches [][]byte
		want    int64
	}{
		"plain":                           {[][]byte{commit(5, 0), commit(7, 0)}, 7},
		"committed":                       {[][]byte{commit(5, 0), commit(15, 1), end(1, true)}, 15},
		"aborted":                         {[][]byte{commit(5, 0), commit(15, 1), end(1, false)}, 5},
		"open":                            {[][]byte{commit(5, 0), commit(15, 1)}, 5},
		"open, followed by other commits": {[][]byte{commit(5, 0), commit(15, 1), commit(6, 0), commit(8, 2), end(2, true)}, 8},
		"a later plain commit wins":       {[][]byte{commit(15, 1), commit(4, 0), end(1, true)}, 4},
		"aborted, and tried again":        {[][]byte{commit(15, 1), end(1, false), commit(12, 1), end(1, true)}, 12},
	} {
		dir := t.TempDir()
		require.NoError(t, os.MkdirAll(filepath.Join(dir, "__consumer_offsets-0"), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "meta.properties"), []byte("node.id=1\n"), 0o600))
		var data []byte
		for i, b := range x.batches {
			record.V2.Assign(b, int64(i), 0)
			data = append(data, b...)
		}
		require.NoError(t, os.WriteFile(filepath.Join(dir, "__consumer_offsets-0", fmt.Sprintf("%020d.log", 0)), data, 0o600))
		d, err := kafkadir.Read(dir)
		require.NoError(t, err)
		got, err := d.Committed()
		require.NoError(t, err, name)
		assert.Equal(t, map[string]map[node.Partition]int64{"app:web@host-1": {p: x.want}}, got, name)
	}
}
