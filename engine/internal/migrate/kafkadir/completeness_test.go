package kafkadir_test

import (
	"encoding/binary"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/commitlog"
	"logbook/engine/foreign"
	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/mirror"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
)

// changeISR makes the metadata log of dir register broker 2, and give each of isrs in turn to
// partition 0 of a topic.
func changeISR(t *testing.T, dir, name string, isrs ...[]byte) {
	d, err := kafkadir.Read(dir)
	require.NoError(t, err)
	id := d.Topics[slices.IndexFunc(d.Topics, func(t kafkadir.Topic) bool { return t.Name == name })].ID

	records := []record.Record{{Value: []byte{1, 0, 0, 0, 0, 0, 2}}} // the start of a RegisterBrokerRecord
	for _, isr := range isrs {
		// A PartitionChangeRecord with one tagged field.
		v := slices.Concat([]byte{1, 5, 0, 0, 0, 0, 0}, id[:], []byte{1, 0, byte(1 + 4*len(isr)), byte(1 + len(isr))})
		for _, broker := range isr {
			v = binary.BigEndian.AppendUint32(v, uint32(broker))
		}
		records = append(records, record.Record{Value: v})
	}
	batch, err := record.V2.AppendFrames(nil, records, record.Encoding{Timestamp: time.UnixMilli(1)})
	require.NoError(t, err)

	metadata := filepath.Join(dir, "__cluster_metadata-0")
	l, err := commitlog.OpenReadOnly(nil, metadata, 0)
	require.NoError(t, err)
	record.V2.Assign(batch, l.EndOffset(), 100)
	require.NoError(t, l.Close())

	segment := filepath.Join(metadata, "00000000000000000000.log")
	data, err := os.ReadFile(segment)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(segment, append(data, batch...), 0o600))
}

func TestImportOfOneBrokerOfSeveral(t *testing.T) {
	for name, c := range map[string]struct {
		removed string // a pattern of directories
		topic   string // whose ISR changes
		isrs    [][]byte
		want    string
	}{
		"in sync":             {topic: "files-none", isrs: [][]byte{{2}, {2, 1}}},
		"the last to stop":    {topic: "files-none", isrs: [][]byte{{1}, {}}},
		"out of sync":         {topic: "files-none", isrs: [][]byte{{2}, {}}, want: "0 of files-none may lack"},
		"groups out of sync":  {topic: "__consumer_offsets", isrs: [][]byte{{2}}, want: "offsets may lack"},
		"without a topic":     {removed: "files-none-*", want: "0 of files-none is missing"},
		"without some groups": {removed: "__consumer_offsets-3", want: "3 of __consumer_offsets is missing"},
		"without any groups":  {removed: "__consumer_offsets-*", want: "0 of __consumer_offsets is missing"},
		"without metadata":    {removed: "__cluster_metadata-0", want: "no KRaft metadata log"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := unpack(t)
			if c.removed == "" {
				changeISR(t, dir, c.topic, c.isrs...)
			} else {
				paths, err := filepath.Glob(filepath.Join(dir, c.removed))
				require.NoError(t, err)
				for _, path := range paths {
					require.NoError(t, os.RemoveAll(path))
				}
			}

			d, err := foreign.Open(foreign.Kafka, dir, foreign.Options{})
			require.NoError(t, err)
			defer d.Close()
			target, err := engine.Open("data", engine.Options{FS: vfs.NewMem(), ManualMaintenance: true})
			require.NoError(t, err)
			defer target.Close()

			_, err = mirror.Copy(t.Context(), stream.New(d), target.Client, mirror.Options{TransactionWait: -1})
			if c.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, c.want)
			require.ErrorContains(t, err, "logbook copy")
		})
	}
}

// The directory is that of the only controller, and has all partitions.
func TestTakeOverOfOneBrokerOfSeveral(t *testing.T) {
	dir := unpack(t)
	changeISR(t, dir, "__consumer_offsets", []byte{1, 2})
	d, err := kafkadir.Read(dir)
	require.NoError(t, err)

	_, _, err = kafkadir.TakeOver(d, t.TempDir(), 1, slog.New(slog.DiscardHandler))
	require.ErrorIs(t, err, kafkadir.ErrNotAlone)
}
