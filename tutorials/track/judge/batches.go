package judge

import (
	"bytes"
	"fmt"

	"logbook/engine/record"
)

// A recordList prints as its first record and its length.
type recordList []record.Record

func (l recordList) String() string {
	if len(l) == 0 {
		return "no records"
	}

	first := fmt.Sprintf("{key %s, value %s}", formatBytes(l[0].Key), formatBytes(l[0].Value))
	if len(l) == 1 {
		return first
	}
	return fmt.Sprintf("%s and %d more", first, len(l)-1)
}

// realisticBatches returns batches as producers send them: with and without keys, with n records,
// and nearly as large as kcat's limit of 1,000,000 bytes.
func realisticBatches(n int) []recordList {
	many := make(recordList, n)
	for i := range many {
		many[i].Value = fmt.Append(nil, "line ", i)
	}

	return []recordList{
		{
			{Key: []byte("DTW"), Value: []byte("to ATL")},
			{Value: []byte("no key")},
			{Key: []byte("no value")},
			{Key: []byte{}, Value: []byte{}},
			{Key: []byte{0, 255}, Value: []byte{255, '\n', 0}},
		},
		many,
		{
			{Key: bytes.Repeat([]byte("key"), 100), Value: bytes.Repeat([]byte("large "), 150_000)},
			{Value: bytes.Repeat([]byte("medium "), 10_000)},
		},
		{{Value: []byte("last")}},
	}
}

// checkRecord verifies that got is the record at an offset of log.
func checkRecord(got record.Record, log recordList, offset int64) error {
	if offset >= int64(len(log)) {
		return fmt.Errorf("%v follows the last of %d records", recordList{got}, len(log))
	}

	want := Frame{Offset: offset, Key: log[offset].Key, Value: log[offset].Value}
	if !want.equal(Frame{Offset: got.Offset, Key: got.Key, Value: got.Value}) {
		return fmt.Errorf("record %d, %v, reads as %v at offset %d",
			offset, log[offset:offset+1], recordList{got}, got.Offset)
	}
	return nil
}
