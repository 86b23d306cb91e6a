package commitlog_test

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/vfs"
)

func kafkaSegment(base int64) string { return "log/" + commitlog.SegmentName(base) + ".log" }

// adoptedLog builds a compacted partition as Kafka would write it, and imports it. It returns the in-memory file
// system and the record values by offset.
//
// The log has offset gaps at the start, middle and end of segments, and its leader epoch goes backward once. All
// batches have the same size.
func adoptedLog(t *testing.T) (*vfs.Mem, map[int64]string) {
	m, values := vfs.NewMem(), map[int64]string{}
	batch := func(offset int64, epoch int32) []byte {
		values[offset] = fmt.Sprintf("%02d", offset)
		return kafkaBatch(t, offset, epoch, values[offset])
	}
	require.NoError(t, m.MkdirAll("log"))
	for base, data := range map[int64][]byte{
		0:  slices.Concat(batch(2, -1), batch(4, 1), batch(6, 1), batch(7, 5)),
		10: slices.Concat(batch(10, 3), batch(15, 3)),
		20: slices.Concat(batch(21, 3), batch(25, 4), batch(28, 4)),
	} {
		require.NoError(t, vfs.WriteFileAtomic(m, kafkaSegment(base), data))
	}
	require.NoError(t, commitlog.Adopt(m, "log", 0, 0))
	l, err := commitlog.Open("log", commitlog.Options{FS: m, Verify: true})
	require.NoError(t, err)
	require.NoError(t, l.Close())
	return m, values
}

func requireNoRepairNeeded(t *testing.T, m *vfs.Mem) {
	t.Helper()
	plan, err := commitlog.PlanRepair(m, "log", nil)
	require.NoError(t, err)
	require.Empty(t, plan.Found)
	require.Empty(t, plan.Lost)
}

// Repair does not treat offset gaps from Kafka's compaction as corruption, even after a truncation to an offset inside
// a gap.
func TestRepairOfHealthyAdoptedLog(t *testing.T) {
	m, _ := adoptedLog(t)
	requireNoRepairNeeded(t, m)
	l := repair(t, m, "healthy")
	_, err := l.Truncate(27)
	require.NoError(t, err)
	require.NoError(t, l.Close())
	requireNoRepairNeeded(t, m)
}

// Repair rebuilds the metadata files of a log that Kafka wrote without losing records or leader epochs.
func TestRepairOfAdoptedLogMetadata(t *testing.T) {
	for _, missing := range [][]string{{"mark"}, {"checkpoint"}, {"log.meta"}, {"mark", "checkpoint", "log.meta"}} {
		t.Run(fmt.Sprint(missing), func(t *testing.T) {
			m, want := adoptedLog(t)
			for _, name := range missing {
				require.NoError(t, m.Remove("log/"+name))
			}
			// Without any of Logbook's metadata files, repair cannot tell that the log came from Kafka. Add Kafka's
			// leader-epoch-checkpoint file, which identifies it.
			if len(missing) == 3 {
				require.NoError(t, vfs.WriteFileAtomic(m, "log/leader-epoch-checkpoint", nil))
			}
			l := repair(t, m, t.Name())
			assert.Equal(t, want, readValues(t, l))
			assert.Equal(t, []commitlog.EpochStart{{Epoch: 1, Start: 4}, {Epoch: 3, Start: 10}, {Epoch: 4, Start: 25}}, l.Epochs())
			require.NoError(t, l.Close())
			requireNoRepairNeeded(t, m)
		})
	}
}

// When a segment that Kafka wrote is damaged, repair keeps the intact records and reports the others as lost. It must
// not mistake the missing offsets for a compaction gap.
func TestRepairOfAdoptedLogSegments(t *testing.T) {
	size := len(kafkaBatch(t, 0, 0, "00"))
	flip := func(batch int) func([]byte) []byte {
		return func(b []byte) []byte { b[(batch+1)*size-2] ^= 1; return b }
	}
	setOffset := func(batch int, offset uint64) func([]byte) []byte {
		return func(b []byte) []byte { binary.BigEndian.PutUint64(b[batch*size:], offset); return b }
	}
	dropLastBatch := func(b []byte) []byte { return b[:len(b)-size] }
	for _, c := range []struct {
		name    string
		segment int64
		edit    func([]byte) []byte // modifies the segment's bytes; if nil, the test deletes the segment
		lost    []int64
	}{
		{"corrupt middle batch", 0, flip(2), []int64{6}},
		{"corrupt end of a closed segment", 0, flip(3), []int64{7}},
		{"corrupt end of the log", 20, flip(2), []int64{28}},
		{"truncated closed segment", 10, dropLastBatch, []int64{15}},
		{"truncated active segment", 20, dropLastBatch, []int64{28}},
		{"missing segment", 10, nil, []int64{10, 15}},
		{"base offset too low", 0, setOffset(2, 2), []int64{6}},
		{"base offset beyond the segment", 0, setOffset(1, 1<<20), []int64{4}},
		{"base offset beyond the log end", 20, setOffset(1, 1<<20), []int64{25}},
		{"overlapping base offsets", 0, setOffset(0, 8), []int64{2, 4}},
	} {
		t.Run(c.name, func(t *testing.T) {
			m, want := adoptedLog(t)
			if c.edit == nil {
				require.NoError(t, m.Remove(kafkaSegment(c.segment)))
			} else {
				m.Edit(kafkaSegment(c.segment), c.edit)
			}
			plan, err := commitlog.PlanRepair(m, "log", nil)
			require.NoError(t, err)
			for offset := range want {
				reported := slices.ContainsFunc(plan.Lost, func(r commitlog.OffsetRange) bool { return r.From <= offset && offset < r.To })
				assert.Equal(t, slices.Contains(c.lost, offset), reported, "offset %d in the lost ranges %v", offset, plan.Lost)
			}
			for _, offset := range c.lost {
				delete(want, offset)
			}
			l := repair(t, m, c.name)
			assert.Equal(t, want, readValues(t, l))
			assert.EqualValues(t, 29, l.EndOffset())
			require.NoError(t, l.Close())
			requireNoRepairNeeded(t, m)
		})
	}
}
