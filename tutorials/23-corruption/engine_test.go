package lesson

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/cluster"
	"logbook/engine/commitlog"
	"logbook/engine/consumer"
	"logbook/engine/foreign"
	"logbook/engine/lab"
	"logbook/engine/vfs"
	"logbook/tutorials/setup"
)

// edited returns a disk with a log of four frames of equal size, after an edit of its segment.
func edited(edit func(file []byte) []byte) *vfs.Mem {
	disk := vfs.NewMem()
	appendAll(disk, "DTW", "HNL", "LAS", "MHT")
	disk.Edit(segment, edit)
	return disk
}

func TestL23_OnlyAnExplicitRepairDiscardsRecords(t *testing.T) {
	for name, disk := range map[string]*vfs.Mem{
		"flipped bit": corrupt("HNL"),
		"lost frame":  edited(func(file []byte) []byte { return file[:len(file)*3/4] }),
		"wrong base offset": edited(func(file []byte) []byte {
			file[len(file)/4+7] = 9
			return file
		}),
	} {
		t.Run(name, func(t *testing.T) {
			before := lab.Must(vfs.ReadFile(disk, segment, 1<<20))
			_, err := readAll(disk)
			require.ErrorAs(t, err, new(*commitlog.CorruptionError))
			require.Equal(t, before, lab.Must(vfs.ReadFile(disk, segment, 1<<20)))

			require.NoError(t, lab.Must(commitlog.PlanRepair(disk, "flights", nil)).Apply())
			require.Len(t, lab.Must(readAll(disk)), 3, "control: after a repair the log is readable")
		})
	}
}

func TestL23_StrictRecoveryRefusesATornTail(t *testing.T) {
	disk := edited(func(file []byte) []byte { return append(file, file[:40]...) })
	_, err := commitlog.Open("flights", commitlog.Options{FS: disk, Recovery: commitlog.Strict})
	require.ErrorAs(t, err, new(*commitlog.CorruptionError))
	require.Len(t, lab.Must(readAll(disk)), 4, "control: the default policy truncates it")
}

func TestL23_StrictRecoveryRebuildsTheIndex(t *testing.T) {
	disk := vfs.NewMem()
	appendAll(disk, "DTW", "HNL")
	require.NoError(t, disk.Remove("flights/"+commitlog.SegmentName(0)+".index"))

	log, err := commitlog.Open("flights", commitlog.Options{FS: disk, Recovery: commitlog.Strict})
	require.NoError(t, err)
	defer log.Close()
	require.EqualValues(t, 2, log.EndOffset())
}

// openTopic opens three partitions whose topic.meta has the given count.
func openTopic(count int) (unchanged bool, err error) {
	meta := fmt.Appendf(nil, `{"version":1,"name":"flights","partition_count":%d}`, count)
	dir := setup.Files("23-meta", map[string][]byte{
		"flights/topic.meta":               meta,
		"flights/partition-000000/log.bin": nil,
		"flights/partition-000001/log.bin": nil,
		"flights/partition-000002/log.bin": nil,
	})
	source, err := foreign.Open(foreign.PyStream, dir, foreign.Options{})
	if err == nil {
		lab.Check(source.Close())
	}
	return bytes.Equal(meta, lab.Must(os.ReadFile(dir+"/flights/topic.meta"))), err
}

func openCluster() (unchanged bool, err error) {
	meta := []byte(`{"version": 1, "brokers": [1, 2`)
	dir := setup.Files("23-meta", map[string][]byte{"cluster.meta": meta})
	_, err = cluster.Open(dir, cluster.Options{})
	return bytes.Equal(meta, lab.Must(os.ReadFile(dir+"/cluster.meta"))), err
}

func TestL23_CorruptTopicMetadataIsReportedNotRewritten(t *testing.T) {
	unchanged, err := openTopic(2)
	require.ErrorAs(t, err, new(*foreign.LayoutError))
	require.True(t, unchanged)
	unchanged, err = openCluster()
	require.ErrorContains(t, err, "cluster.meta")
	require.True(t, unchanged)
	_, err = openTopic(3)
	require.NoError(t, err, "control: the right count")
}

// reopen flips the bits of mask in the metadata log, and opens the engine again.
func reopen(mask byte) error {
	disk := vfs.NewMem()
	e := lab.Must(engine.Open("data", engine.Options{FS: disk}))
	lab.Must(e.CreateTopic(context.Background(), "flights", 4, nil))
	lab.Check(e.Close())
	disk.Edit("data/__cluster_metadata/"+commitlog.SegmentName(0)+".log", func(file []byte) []byte {
		file[bytes.Index(file, []byte("flights"))] ^= mask
		return file
	})
	e, err := engine.Open("data", engine.Options{FS: disk})
	if err != nil {
		return err
	}
	return e.Close()
}

// commitOver commits offset 124 when the offset file has the given content.
func commitOver(content string) error {
	disk := vfs.NewMem()
	store := consumer.NewFileStore(disk, "offsets")
	dashboard := consumer.OffsetKey{Consumer: "dashboard", Topic: "flights"}
	lab.Check(store.Commit(dashboard, 123))
	disk.Edit("offsets/dashboard/flights/partition-000000.offset", func([]byte) []byte { return []byte(content) })
	return store.Commit(dashboard, 124)
}

func TestL23_CorruptStateIsNotGuessed(t *testing.T) {
	require.ErrorAs(t, reopen(1), new(*commitlog.CorruptionError))
	require.NoError(t, reopen(0), "control: intact metadata")
	require.ErrorAs(t, commitOver(`{"version":1,"offset":"123"}`), new(*consumer.OffsetCorruptionError))
	require.NoError(t, commitOver(`{"version":1,"offset":123}`), "control: an intact file")
}
