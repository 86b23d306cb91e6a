package record_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
)

// In frames with compaction gaps, seeking finds the first record at or after the offset.
func TestFindAndSkipTo(t *testing.T) {
	kept := []int64{10, 11, 12, 13, 20, 22, 29, 30, 31, 35}
	for _, f := range []record.Format{record.V0, record.V1, record.V2} {
		for _, compression := range []record.Compression{record.None, record.Gzip} {
			var frames []byte
			for i := 0; i < len(kept); i += 2 { // encode two records per batch
				var records []record.Record
				for _, offset := range kept[i : i+2] {
					records = append(records, record.Record{Offset: offset, Value: fmt.Append(nil, "value ", offset)})
				}
				var err error
				frames, err = f.AppendFrames(frames, records, record.Encoding{BaseOffset: kept[i], KeepOffsets: true, Timestamp: time.Unix(1, 0), Compression: compression})
				require.NoError(t, err)
			}
			for offset := range int64(40) {
				want := int64(-1)
				for _, k := range kept {
					if k >= offset {
						want = k
						break
					}
				}
				at := record.Find(f, frames, offset)
				if want < 0 {
					assert.Equal(t, len(frames), at, "format %d: no frame reaches offset %d", f.Version(), offset)
					continue
				}
				frame, err := f.Parse(frames[at:])
				require.NoError(t, err)
				var it record.Iterator
				it.Reset(frame)
				require.True(t, it.SkipTo(offset))
				assert.Equal(t, want, it.Record().Offset, "format %d, offset %d", f.Version(), offset)
				assert.Equal(t, fmt.Sprint("value ", want), string(it.Record().Value))
			}
		}
	}
}

// SkipTo continues from the current position and reports a malformed record.
func TestRepeatedSkipTo(t *testing.T) {
	records := make([]record.Record, 100)
	for i := range records {
		records[i].Value = fmt.Append(nil, i)
	}
	data, err := record.V2.AppendFrames(nil, records, record.Encoding{BaseOffset: 1000, Timestamp: time.Unix(1, 0)})
	require.NoError(t, err)
	frame, err := record.V2.Parse(data)
	require.NoError(t, err)
	var it record.Iterator
	it.Reset(frame)
	for _, i := range []int64{0, 1, 7, 50, 99} {
		require.True(t, it.SkipTo(1000+i))
		assert.Equal(t, fmt.Sprint(i), string(it.Record().Value))
	}
	assert.False(t, it.SkipTo(1100))
	assert.NoError(t, it.Err())

	data[61] = 0xff // corrupt the first record's length field
	frame, err = record.V2.Describe(data)
	require.NoError(t, err)
	it.Reset(frame)
	assert.False(t, it.SkipTo(1050))
	assert.ErrorIs(t, it.Err(), record.ErrMalformed)
}

// Iterator.Parse positions the iterator on a frame, as Iterator.Reset does. If it fails, the iterator keeps its
// previous frame.
func TestIteratorParse(t *testing.T) {
	for _, f := range []record.Format{record.V0, record.V1, record.V2} {
		data, err := f.AppendFrames(nil, []record.Record{{Value: []byte("a")}}, record.Encoding{BaseOffset: 7, Timestamp: ms(1000)})
		require.NoError(t, err)
		want, err := f.Parse(data)
		require.NoError(t, err)
		var it record.Iterator
		got, err := it.Parse(f, data)
		require.NoError(t, err)
		assert.Equal(t, want, *got)
		_, err = it.Parse(f, data[:len(data)-1])
		assert.ErrorIs(t, err, record.ErrIncomplete)
		require.True(t, it.Next())
		assert.True(t, it.Record().Equal(record.Record{Offset: 7, Timestamp: ms(1000), Value: []byte("a")}), "%v", it.Record())
		assert.False(t, it.Next())
		assert.NoError(t, it.Err())
	}
}
