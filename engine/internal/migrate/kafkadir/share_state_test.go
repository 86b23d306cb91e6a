package kafkadir_test

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/record"
)

// stateBatch is a range of offsets, and its delivery state: 0 is available, 2 acknowledged and 4 archived.
type stateBatch struct{ first, last, state byte }

// shareRecord encodes a ShareSnapshot (kind 0) or a ShareUpdate (kind 1).
func shareRecord(kind byte, start int64, batches ...stateBatch) record.Record {
	be := binary.BigEndian
	v := be.AppendUint64(make([]byte, 2+4*(3-int(kind))), uint64(start))
	if kind == 0 {
		v = append(v, make([]byte, 16)...)
	}

	v = append(v, byte(len(batches)+1))
	for _, b := range batches {
		v = be.AppendUint64(be.AppendUint64(v, uint64(b.first)), uint64(b.last))
		v = append(v, b.state, 0, 1, 0)
	}
	return record.Record{Key: slices.Concat([]byte{0, kind, 0, 1, 'g'}, make([]byte, 16+4)), Value: append(v, 0)}
}

func TestShareStateIsReplayed(t *testing.T) {
	tombstone := record.Record{Key: shareRecord(0, 0).Key}
	for name, c := range map[string]struct {
		records []record.Record
		want    []int64
	}{
		"snapshot":              {[]record.Record{shareRecord(0, 4)}, []int64{4}},
		"update":                {[]record.Record{shareRecord(0, 4), shareRecord(1, 9)}, []int64{9}},
		"update without offset": {[]record.Record{shareRecord(0, 4), shareRecord(1, -1)}, []int64{4}},
		"reset":                 {[]record.Record{shareRecord(1, 9), shareRecord(0, 2)}, []int64{2}},
		"finished in any order": {[]record.Record{
			shareRecord(0, 4, stateBatch{7, 8, 4}), shareRecord(1, 4, stateBatch{4, 6, 2}, stateBatch{10, 12, 2}),
		}, []int64{9}},
		"released": {[]record.Record{shareRecord(0, 4, stateBatch{4, 6, 0}, stateBatch{7, 8, 2})}, []int64{4}},
		"reset to finished records": {
			[]record.Record{shareRecord(0, 4, stateBatch{7, 8, 2}), shareRecord(0, 7)}, []int64{7},
		},
		"not yet chosen": {[]record.Record{shareRecord(0, -1)}, nil},
		"deleted":        {[]record.Record{shareRecord(0, 4), tombstone}, nil},
	} {
		got, err := kafkadir.ReplayShareRecords(c.records...)
		require.NoError(t, err, name)
		assert.Equal(t, c.want, got, name)
	}

	newer, cut := shareRecord(0, 4), shareRecord(0, 4)
	newer.Value[1], cut.Value = 1, cut.Value[:15]
	for reason, r := range map[string]record.Record{
		"unknown version": newer, "truncated": cut, "unknown type": shareRecord(2, 4),
	} {
		_, err := kafkadir.ReplayShareRecords(r)
		assert.ErrorContains(t, err, reason)
	}
}

func FuzzShareRecord(f *testing.F) {
	f.Add(shareRecord(0, 4).Key, shareRecord(0, 4).Value)
	f.Fuzz(func(t *testing.T, key, value []byte) {
		starts, err := kafkadir.ReplayShareRecords(record.Record{Key: key, Value: value})
		if err == nil && len(starts) > 0 {
			assert.GreaterOrEqual(t, starts[0], int64(0))
		}
	})
}

// An import must not take a broker that has only some of the positions for one that has none.
func TestUnreadableShareGroupsAreAnError(t *testing.T) {
	d, err := kafkadir.Read(unpack(t))
	require.NoError(t, err)
	groups, err := d.ShareOffsets()
	require.NoError(t, err)
	assert.Empty(t, groups)

	d.Topics = append(d.Topics, kafkadir.Topic{Name: "__share_group_state", Decided: 50})
	_, err = d.ShareOffsets()
	assert.ErrorContains(t, err, "copy from the running cluster")
}
