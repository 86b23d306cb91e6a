package judge

import (
	"fmt"
	"slices"
	"time"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// checkBatches uses a log as the broker of step 15 does. It appends batches, and reads from the
// middle of them, before and after a restart on the disk that restart returns.
func (open OpenLog) checkBatches(segmentBytes int64, restart restartLog) error {
	// The many records and the large ones get separate logs. A log may pass Decode the rest of its
	// file for each record, and Decode may print that.
	all := realisticBatches(300)
	mixed, many, large, single := all[0], all[1], all[2], all[3]

	for _, batches := range [][]recordList{{mixed, many, single}, {large, single, large}} {
		if err := open.storeBatches(batches, segmentBytes, restart); err != nil {
			return err
		}
	}
	return nil
}

// checkCopiedRecords appends records as a broker decodes them: with offsets and timestamps.
func (open OpenLog) checkCopiedRecords(segmentBytes int64) error {
	plain := recordList{{Value: []byte("a")}, {Value: []byte("b")}}
	if err := open.storeBatches([]recordList{plain, plain}, segmentBytes, closeLog); err != nil {
		return err // another mistake, which the rule below would not explain
	}

	batch := recordList{
		{Offset: 7, Timestamp: time.Unix(1, 0), Value: []byte("a")},
		{Offset: 8, Timestamp: time.Unix(2, 0), Value: []byte("b")},
	}
	if err := open.storeBatches([]recordList{batch, batch}, segmentBytes, closeLog); err != nil {
		return fmt.Errorf("two records with the offsets 7 and 8 and different timestamps "+
			"were appended twice: %w\n  rule: the log assigns both fields, and stores what "+
			"Append returns", err)
	}
	return nil
}

// checkOversizedBatch starts a log with a batch that no segment has room for.
func (open OpenLog) checkOversizedBatch() error {
	l, err := open(vfs.NewMem(), "log", segmentBytes)
	if err != nil {
		return err
	}

	r := record.Record{Value: make([]byte, segmentBytes+1)}
	if _, err := l.Append(r, r); err != nil {
		return fmt.Errorf("a new log with segments of %d bytes rejects two records of %d: %w\n"+
			"  rule: an empty segment takes a record of any size, so never roll one",
			segmentBytes, len(r.Value), err)
	}
	return nil
}

func (open OpenLog) storeBatches(
	batches []recordList, segmentBytes int64, restart restartLog,
) error {
	disk := vfs.NewMem()
	l, err := open(disk, "log", segmentBytes)
	if err != nil {
		return err
	}

	var want recordList
	size := 0
	for _, batch := range batches {
		at, err := l.Append(slices.Clone(batch)...)
		if err != nil {
			return fmt.Errorf("appending %v: %w", batch, err)
		}
		first, last := int64(len(want)), int64(len(want)+len(batch)-1)
		if at.BaseOffset != first || at.LastOffset != last {
			return fmt.Errorf("appending %v returns the offsets %d to %d, want %d to %d",
				batch, at.BaseOffset, at.LastOffset, first, last)
		}

		for _, r := range batch {
			r.Timestamp = at.Timestamp
			want = append(want, r)
			size += len(r.Key) + len(r.Value)
		}
	}
	if err := checkReads(l, want); err != nil {
		return err
	}

	disk, err = restart(l, disk)
	if err == nil {
		l, err = open(disk, "log", segmentBytes)
	}
	if err == nil {
		err = checkReads(l, want)
	}
	if err != nil {
		return fmt.Errorf("after %d records, of %d bytes in all, and a restart: %w",
			len(want), size, err)
	}
	return nil
}

// A restartLog ends a log's process, and returns the disk that the next one finds.
type restartLog func(Log, *vfs.Mem) (*vfs.Mem, error)

func closeLog(l Log, disk *vfs.Mem) (*vfs.Mem, error)  { return disk, l.Close() }
func losePower(_ Log, disk *vfs.Mem) (*vfs.Mem, error) { return disk.LosePower(), nil }

// checkReads compares a log with want, starting at several offsets.
func checkReads(l Log, want recordList) error {
	end := int64(len(want))
	if l.EndOffset() != end {
		return fmt.Errorf("the log end offset is %d, want %d", l.EndOffset(), end)
	}

	compare := func(r record.Record, offset int64, err error) error {
		if err == nil {
			err = checkRecord(r, want, offset)
		}
		if err == nil && !r.Timestamp.Equal(want[offset].Timestamp) {
			err = fmt.Errorf("record %d has the timestamp %v, but Append returned %v",
				offset, r.Timestamp, want[offset].Timestamp)
		}
		return err
	}
	for _, from := range []int64{1, end - 2} {
		r, err := l.Read(from)
		if err := compare(r, from, err); err != nil {
			return fmt.Errorf("Read(%d): %w", from, err)
		}

		next := from
		for r, err := range l.Records(from) {
			if err := compare(r, next, err); err != nil {
				return fmt.Errorf("Records(%d): %w", from, err)
			}
			next++
		}
		if next != end {
			return fmt.Errorf("Records(%d) ends at offset %d, want %d", from, next, end)
		}
	}

	for _, err := range l.Records(0) {
		return err // this panics if the iterator ignores the result of yield
	}
	return nil
}
