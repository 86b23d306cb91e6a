package judge

import (
	"errors"
	"fmt"
	"syscall"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// recoveryChecks returns the checks of lesson 03. Those that name one mistake come before the sweep.
func (open OpenLog) recoveryChecks(segmentBytes int64) []logCheck {
	return append(open.conformanceChecks(segmentBytes, true), []logCheck{
		{"truncated records do not reappear", func() error { return open.checkTornTailRemoved(segmentBytes) }},
		{"after a failed fsync, Open rewrites the records it keeps", func() error { return open.checkFailedSync(segmentBytes) }},
		{"a valid frame with the wrong offset ends the log", func() error { return open.checkStaleFrame(segmentBytes) }},
		{"a file created by a killed process is made durable", func() error { return open.checkInheritedFile(segmentBytes) }},
		{"a power failure or a disk error at any point loses nothing", func() error {
			return open.checkFaults(segmentBytes)
		}},
		{"large batches survive a power failure", func() error {
			return open.checkBatches(segmentBytes, losePower)
		}},
	}...)
}

type logCheck struct {
	name string
	run  func() error
}

// openWithOneRecord returns a new log that holds record 0, and its disk.
func (open OpenLog) openWithOneRecord(segmentBytes int64) (Log, *vfs.Mem, error) {
	disk := vfs.NewMem()
	disk.BlockSize = 64
	l, err := open(disk, "log", segmentBytes)
	if err == nil {
		_, err = l.Append(record.Record{Value: value(0)})
	}
	return l, disk, err
}

// checkTornTailRemoved fails the power during an append of three records, which can tear the first and leave the
// others intact. All have the same size, so the next append overwrites exactly the torn one and would revive the
// others.
func (open OpenLog) checkTornTailRemoved(segmentBytes int64) error {
	l, disk, err := open.openWithOneRecord(segmentBytes)
	if err != nil {
		return err
	}
	var found error
	disk.After = func(op vfs.Op) {
		for c := range disk.Crashes(0, nil) {
			if found == nil {
				found = open.checkAppendAfterCrash(c.FS, segmentBytes)
			}
		}
	}
	if _, err := l.Append(record.Record{Value: value(1)}, record.Record{Value: value(2)}, record.Record{Value: value(3)}); err != nil {
		return err
	}
	return found
}

// checkAppendAfterCrash verifies that an append and a restart grow a recovered log by exactly one record.
func (open OpenLog) checkAppendAfterCrash(disk *vfs.Mem, segmentBytes int64) error {
	l, err := open(disk, "log", segmentBytes)
	if err != nil {
		return fmt.Errorf("reopening after a power failure during an append of three records: "+
			"%w\n  rule: %s", err, ruleAppend)
	}
	end := l.EndOffset()
	if _, err := l.Append(record.Record{Value: value(end)}); err != nil {
		return err
	}
	if err := l.Close(); err != nil {
		return err
	}
	if l, err = open(disk, "log", segmentBytes); err != nil {
		return err
	}
	if l.EndOffset() != end+1 {
		return fmt.Errorf("the log ended at offset %d after a power failure, but at %d after one more append and a restart: "+
			"Open must truncate the file after the last valid record, or stale records reappear", end, l.EndOffset())
	}
	return l.Close()
}

// checkFailedSync fails an fsync. The next process can still read those bytes from the page cache, although they are
// not on disk.
func (open OpenLog) checkFailedSync(segmentBytes int64) error {
	for _, batch := range realisticBatches(100) {
		if err := open.recoverFromFailedSync(batch, segmentBytes); err != nil {
			return err
		}
	}
	return nil
}

func (open OpenLog) recoverFromFailedSync(batch recordList, segmentBytes int64) error {
	l, disk, err := open.openWithOneRecord(segmentBytes)
	if err != nil {
		return err
	}
	failed := false
	disk.Before = func(op vfs.Op) error {
		if op.Kind != vfs.OpSync {
			return nil
		}
		failed = true
		return syscall.EIO
	}
	if _, err := l.Append(batch...); err == nil && failed {
		return errors.New("File.Sync failed, but Append returns no error: it acknowledges a record that may not be on disk")
	}
	disk = disk.Kill()
	if l, err = open(disk, "log", segmentBytes); err != nil {
		return fmt.Errorf("reopening after a failed fsync: %w", err)
	}
	end := l.EndOffset()
	if _, err := l.Append(record.Record{Value: value(end)}); err != nil {
		return err
	}
	if l, err = open(disk.LosePower(), "log", segmentBytes); err != nil {
		return fmt.Errorf("reopening after a power failure: %w", err)
	}
	if l.EndOffset() != end+1 {
		return fmt.Errorf("the fsync of %v failed. The next process found %d records and "+
			"appended one; a power failure then left %d of %d\n  rule: %s",
			batch, end, l.EndOffset(), end+1, ruleRewrite)
	}
	return nil
}

// checkStaleFrame appends a copy of the first frame to the file. A crash can expose such old data in a reused disk block.
func (open OpenLog) checkStaleFrame(segmentBytes int64) error {
	_, disk, err := open.openWithOneRecord(segmentBytes)
	if err != nil {
		return err
	}
	disk = disk.Kill()
	for _, name := range segmentNames(disk) {
		disk.Edit(name, func(data []byte) []byte { return append(data, data...) })
	}
	l, err := open(disk, "log", segmentBytes)
	if err == nil {
		err = checkContents(l, 1)
	}
	if err != nil {
		return fmt.Errorf("a crash left a stale frame, with offset 0 and a valid checksum, after record 0: %w", err)
	}
	return l.Close()
}

// checkInheritedFile kills the process right after each file creation, before it can fsync the directory.
// The next process sees the file, but must not assume that it would survive a power failure.
func (open OpenLog) checkInheritedFile(segmentBytes int64) error {
	disk := vfs.NewMem()
	var kills []*vfs.Mem
	disk.After = func(op vfs.Op) {
		if op.Kind == vfs.OpCreate {
			kills = append(kills, disk.Kill())
		}
	}
	l, err := open(disk, "log", segmentBytes)
	for i := int64(0); i < 5 && err == nil; i++ {
		_, err = l.Append(record.Record{Value: value(i)})
	}
	if err != nil {
		return err
	}
	for _, killed := range kills {
		if l, err = open(killed, "log", segmentBytes); err != nil {
			return fmt.Errorf("reopening after a kill: %w", err)
		}
		end := l.EndOffset()
		if _, err := l.Append(record.Record{Value: value(end)}); err != nil {
			return err
		}
		if l, err = open(killed.LosePower(), "log", segmentBytes); err == nil {
			err = checkContents(l, end+1)
		}
		if err != nil {
			return fmt.Errorf("a process was killed just after creating a file, the next one appended to it, and the power failed: %w. "+
				"Did either of them fsync the directory?", err)
		}
	}
	return nil
}
