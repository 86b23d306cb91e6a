package commitlog

import (
	"io"
	"runtime/debug"

	"logbook/engine/record"
)

// This file lets Log.Records scan segments through a private mmap (vfs.Loan). With ordinary reads, a 100 MiB scan takes
// 25% to 50% longer. This applies only to logs opened directly on vfs.OS, not to a broker's logs on a vfs.Journal.
//
// Returned records point into the mapping, so a caller that modifies a record changes what later scans read. The batch
// checksum detects this, and the batch is then reread from the file. The legacy record formats have no checksum, so
// they are never mapped.

// mmapWindow is the number of mapped bytes that a scanner requests at a time.
const mmapWindow = 1 << 20

// mapWindow makes the scanner read from an mmap that covers at least minBytes from its current position, and reports
// whether it succeeded.
func (s *scanner) mapWindow(minBytes int) bool {
	mapped := s.loan.Lend(s.file, s.pos, min(s.limit, s.pos+int64(max(minBytes, mmapWindow))))
	if mapped == nil {
		s.restoreBuffer()
		return false
	}
	if s.savedBuf == nil {
		s.savedBuf = s.buf
	}
	s.buf, s.lo, s.hi = mapped, 0, len(mapped)
	s.it.Cold = true
	return true
}

// fallBackToRead is called after a parse error. If the bytes were mapped, it switches to ordinary reads and returns
// true so that the caller retries.
func (s *scanner) fallBackToRead() bool {
	if s.savedBuf == nil {
		return false
	}
	s.zeroCopy = false
	s.restoreBuffer()
	return true
}

// restoreBuffer makes the scanner stop reading from the mmap and return to its own buffer, which starts out empty.
func (s *scanner) restoreBuffer() {
	if s.savedBuf != nil {
		s.buf, s.savedBuf, s.lo, s.hi = s.savedBuf[:0], nil, 0, 0
		s.it.Cold = false
	}
}

// yieldRecords yields the records starting at offset r.next. Reading a memory-mapped segment can fault if the disk
// fails or another process truncates the file. yieldRecords then turns mmap off and returns true, so that the caller
// retries with ordinary reads, which report a proper error.
func (r *Reader) yieldRecords(yield func(record.Record, error) bool) (retry bool) {
	from, inYield := r.next, false
	defer r.scan.loan.Return()
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if inYield || !r.scan.zeroCopy {
			return // let unrelated panics, including those from yield, propagate
		}
		if fault := recover(); fault != nil {
			if _, is := fault.(interface{ Addr() uintptr }); !is {
				panic(fault)
			}
			r.scan.zeroCopy, r.segment, r.next, retry = false, nil, from, true
		}
	}()
	it := &r.scan.it
	for {
		frame, err := r.nextFrame()
		if err == io.EOF {
			return false
		}
		if err != nil {
			inYield = true
			yield(record.Record{}, err)
			return false
		}
		for it.Next() {
			if offset := it.Record().Offset; offset >= from {
				inYield = true
				if !yield(it.Record(), nil) {
					return false
				}
				inYield, from = false, offset+1
			}
		}
		if err := it.Err(); err != nil {
			inYield = true
			yield(record.Record{}, r.recordError(frame, err))
			return false
		}
	}
}
