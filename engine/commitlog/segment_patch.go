package commitlog

import (
	"io"
	"slices"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// segmentPatch describes the content of a repaired segment.
type segmentPatch struct {
	pieces        []piece
	size          int64
	transactional bool
}

// piece is a part of a repaired segment: either new bytes or the byte range [from, to) of the original file.
type piece struct {
	data     []byte
	from, to int64
}

// keepFrame includes an intact frame, found at the given position of the original file, in the repaired segment.
func (p *segmentPatch) keepFrame(at int64, f *record.Frame) {
	n := int64(len(f.Bytes))
	p.size += n
	p.transactional = p.transactional || f.Attributes.Transactional()
	if last := len(p.pieces) - 1; last >= 0 && p.pieces[last].data == nil && p.pieces[last].to == at {
		p.pieces[last].to += n
		return
	}
	p.pieces = append(p.pieces, piece{from: at, to: at + n})
}

func (p *segmentPatch) fillGap(from, to int64, epoch int32) error {
	const maxSpan = 1 << 30
	for ; from < to; from += maxSpan {
		batch, err := record.V2.AppendFrames(nil, nil, fillerEncoding(from, min(to, from+maxSpan)-1, epoch))
		if err != nil {
			return err
		}
		p.size += int64(len(batch))
		p.pieces = append(p.pieces, piece{data: batch})
	}
	return nil
}

// replaceSegment atomically replaces a segment with the given pieces.
func (r *Repair) replaceSegment(path string, pieces []piece) error {
	var old vfs.File
	if slices.ContainsFunc(pieces, func(p piece) bool { return p.data == nil }) {
		var err error
		if old, err = r.fs.OpenRead(path); err != nil {
			return err
		}
		defer old.Close()
	}
	if err := writePieces(r.fs, path+vfs.TempSuffix, old, pieces); err != nil {
		return err
	}
	if err := r.fs.Rename(path+vfs.TempSuffix, path); err != nil {
		return err
	}
	return r.fs.SyncDir(r.Dir)
}

// writePieces writes and fsyncs a file. It does not fsync the directory.
func writePieces(fsys vfs.FS, name string, from io.ReaderAt, pieces []piece) error {
	if err := vfs.WriteNew(fsys, name, nil); err != nil {
		return err
	}
	f, err := fsys.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	to := io.NewOffsetWriter(f, 0)
	for _, p := range pieces {
		if _, err := to.Write(p.data); err != nil {
			return err
		}
		n, err := io.Copy(to, io.NewSectionReader(from, p.from, p.to-p.from))
		if err == nil && n < p.to-p.from {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return err
		}
	}
	return f.Sync()
}
