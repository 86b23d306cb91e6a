package commitlog

import (
	"errors"
	"io/fs"
	"math"
	"slices"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// rewriter builds a compacted or merged segment.
type rewriter struct {
	*compaction
	source        *segment // the segment whose file the output will replace
	file          vfs.File // output file; nil in a dry run, which only checks whether anything can be removed
	size          int64    // bytes written
	out           []byte   // buffered output
	encoded       []byte   // scratch buffer for re-encoding one batch
	index         *index
	kept          []record.Record
	removed       int     // records removed
	obsoleteBytes int64   // bytes freed by removing empty batches whose producer sequence numbers are no longer needed
	reflagged     bool    // an empty batch must gain or lose its transactional flag
	purged        int64   // offset after the last tombstone or marker that was removed; 0 if none was
	markers       []int64 // offsets of the removed markers

	fillerPending bool // true if an empty batch must still be written to fill the offset gap left by removed batches
	fillerFrom    int64
	fillerTo      int64
	fillerEpoch   int32
}

// rewriteBufferBytes is how much compaction writes and fsyncs at a time. A larger fsync would keep the disk busy and
// delay the fsyncs of appends.
const rewriteBufferBytes = 1 << 20

func (c *compaction) newRewriter(source *segment) *rewriter {
	return &rewriter{compaction: c, source: source, index: c.log.newIndex(source.base)}
}

func (w *rewriter) writeFile(addFrames func() error) error {
	if err := w.createFile(w.source.path + vfs.TempSuffix); err != nil {
		return err
	}
	err := addFrames()
	if err == nil {
		err = w.flushFiller()
	}
	if err == nil {
		err = w.flushBuffer()
	}
	return errors.Join(err, w.file.Close())
}

// removeFile removes the temporary file. If that fails, the next compaction or Open does it.
func (w *rewriter) removeFile() { _ = w.log.fs.Remove(w.source.path + vfs.TempSuffix) }

// createFile creates the output file, replacing any left by a crash.
func (w *rewriter) createFile(name string) (err error) {
	if w.file, err = w.log.fs.Create(name); errors.Is(err, fs.ErrExist) {
		if err = w.log.fs.Remove(name); err == nil {
			w.file, err = w.log.fs.Create(name)
		}
	}
	return err
}

func (w *rewriter) flushBuffer() error {
	_, err := w.file.WriteAt(w.out, w.size)
	w.size, w.out = w.size+int64(len(w.out)), w.out[:0]
	if err == nil {
		err = w.file.Sync()
	}
	return err
}

func (w *rewriter) filterFrame(f record.Frame) error {
	t := w.outcomeOf(f)
	_, marker := f.Marker()
	control := f.Attributes.Control()
	switch {
	case control && (!marker || w.keepsMarker(f, t)), t != nil && t.isOpen():
		return w.copyFrame(f)
	case control:
		w.removed += f.Count
		w.purged, w.markers = f.NextOffset(), append(w.markers, f.BaseOffset)
		return w.extendFiller(f)
	case t != nil && t.Aborted:
		w.removed += f.Count
		return w.dropBatch(f)
	}
	w.kept = w.kept[:0]
	for w.it.Reset(f); w.it.Next(); {
		switch r := w.it.Record(); {
		case w.isSuperseded(r), r.Offset < w.view.start:
		case !w.keepsRecord(r):
			w.purged = r.Offset + 1
		default:
			// Keys and values point into the batch, which outlives this loop. Only the header slice is reused by the iterator.
			r.Headers = slices.Clone(r.Headers)
			w.kept = append(w.kept, r)
		}
	}
	if err := w.it.Err(); err != nil {
		return err
	}
	w.removed += f.Count - len(w.kept)
	if t != nil && len(w.kept) > 0 && !t.hasRecords {
		t.hasRecords, t.firstKept = true, f.BaseOffset
	}
	switch {
	case len(w.kept) == f.Count && f.Count > 0:
		return w.copyFrame(f)
	case len(w.kept) == 0 && f.Version == 2:
		return w.dropBatch(f)
	case len(w.kept) == 0:
		return nil
	}
	return w.encodeKept(f)
}

// dropBatch handles a batch whose records were all compacted away. If it is one of its producer's latest batches, an
// empty batch is kept so that replicas can still recover the producer's sequence number.
//
// That batch is transactional only if it follows a kept record of its transaction. There it must be, because Apache
// Kafka refuses to load a log with a producer's plain batch inside its transaction. Elsewhere it must not be, because
// the marker may be removed, which would leave the transaction open for ever.
func (w *rewriter) dropBatch(f record.Frame) error {
	t := w.transactionAt(f.ProducerID, f.BaseOffset)
	transactional := t != nil && t.hasRecords && t.firstKept < f.BaseOffset
	if f.Count == 0 && f.Attributes.Transactional() != transactional {
		w.reflagged = true
	}
	if w.producers.contains(f.ProducerID, f.BaseOffset) {
		if err := w.flushFiller(); err != nil {
			return err
		}
		return w.writeRecords(nil, record.Encoding{
			KeepOffsets: true, BaseOffset: f.BaseOffset, LastOffset: f.LastOffset, LeaderEpoch: f.LeaderEpoch,
			Transactional: transactional,
			Producer:      &record.Producer{ID: f.ProducerID, Epoch: f.ProducerEpoch, BaseSequence: f.BaseSequence},
		})
	}
	if f.Count == 0 && f.ProducerID >= 0 {
		w.obsoleteBytes += int64(len(f.Bytes))
	}
	return w.extendFiller(f)
}

func (w *rewriter) copyFrame(f record.Frame) error {
	if err := w.flushFiller(); err != nil {
		return err
	}
	return w.writeFrame(f.Bytes, f)
}

func (w *rewriter) writeFrame(frame []byte, f record.Frame) error {
	if w.file == nil {
		return nil
	}
	w.index.addFrame(&f, len(frame))
	if w.out = append(w.out, frame...); len(w.out) < rewriteBufferBytes {
		return nil
	}
	return w.flushBuffer()
}

// encodeKept re-encodes a batch's surviving records with the original offsets, producer and attributes.
func (w *rewriter) encodeKept(f record.Frame) error {
	if err := w.flushFiller(); err != nil {
		return err
	}
	enc := record.Encoding{
		KeepOffsets: true, BaseOffset: f.BaseOffset, LastOffset: f.LastOffset,
		Compression: f.Attributes.Compression(), LeaderEpoch: f.LeaderEpoch, LogAppendTime: f.Attributes.LogAppendTime(),
	}
	if f.ProducerID >= 0 {
		enc.Producer = &record.Producer{ID: f.ProducerID, Epoch: f.ProducerEpoch, BaseSequence: f.BaseSequence}
		enc.Transactional = f.Attributes.Transactional()
	}
	return w.writeRecords(w.kept, enc)
}

func (w *rewriter) writeRecords(records []record.Record, enc record.Encoding) error {
	if w.file == nil {
		return nil
	}
	frame, err := w.log.format.AppendFrames(w.encoded[:0], records, enc)
	if err != nil {
		return err
	}
	w.encoded = frame
	f, err := w.log.format.Parse(frame)
	if err != nil {
		return err
	}
	return w.writeFrame(frame, f)
}

// extendFiller extends the pending filler batch to cover the removed batch f. A filler is an empty batch that spans
// the offsets of consecutive removed batches, so that the log has no offset gaps.
func (w *rewriter) extendFiller(f record.Frame) error {
	if w.fillerPending && (w.fillerEpoch != f.LeaderEpoch || f.LastOffset-w.fillerFrom > math.MaxInt32) {
		if err := w.flushFiller(); err != nil {
			return err
		}
	}
	if !w.fillerPending {
		w.fillerPending, w.fillerFrom, w.fillerEpoch = true, f.BaseOffset, f.LeaderEpoch
	}
	w.fillerTo = f.LastOffset
	return nil
}

func (w *rewriter) flushFiller() error {
	if !w.fillerPending {
		return nil
	}
	w.fillerPending = false
	return w.writeRecords(nil, fillerEncoding(w.fillerFrom, w.fillerTo, w.fillerEpoch))
}

// fillerEncoding describes the filler for the offsets from first to last, inclusive.
func fillerEncoding(first, last int64, epoch int32) record.Encoding {
	return record.Encoding{KeepOffsets: true, BaseOffset: first, LastOffset: last, LeaderEpoch: epoch}
}
