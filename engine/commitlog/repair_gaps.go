package commitlog

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
)

// resetCompactionState makes compaction start over after a repair, but keeps track of which gaps
// may have held a tombstone or marker. The repair's own gaps would otherwise count among them, and
// make a follower discard its log, with the only copy of the lost records; see Chunk.Purged.
//
// It runs before any segment is replaced, while the two kinds of gap can still be told apart.
func (r *Repair) resetCompactionState() error {
	path := filepath.Join(r.Dir, cleanedName)
	var old compactionState
	if err := readMetaFile(r.fs, path, &old); err != nil {
		if !isMissingOrCorrupt(err) {
			return err
		}
		old = compactionState{}
	}

	if r.cp.Reset != nil || len(r.Lost) == 0 && old.Scanned == 0 && old.Purged == 0 {
		if err := r.fs.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}

	gapsEnd, err := r.findGapsEnd(old.Scanned)
	if err != nil {
		return err
	}
	purged := min(max(old.Purged, gapsEnd), r.End)
	return writeMetaFile(r.fs, path, compactionState{Version: 1, Purged: purged, Scanned: r.End})
}

// findGapsEnd returns the end offset of the last batch that the repair keeps and that lacks records,
// or 0 if there is none. It ignores the batches below from.
func (r *Repair) findGapsEnd(from int64) (int64, error) {
	active := closedSegment{Base: r.mark.segment, End: r.End, Bytes: r.mark.position}

	var end int64
	for _, s := range append(slices.Clone(r.cp.Segments), active) {
		if s.End <= from {
			continue
		}

		for _, p := range r.keptPieces(s) {
			pieceEnd, err := r.findGapsEndIn(s.Base, p)
			if err != nil {
				return 0, err
			}
			if pieceEnd > from {
				end = pieceEnd
			}
		}
	}
	return end, nil
}

// keptPieces returns the parts of a segment's file that the repair keeps.
func (r *Repair) keptPieces(s closedSegment) []piece {
	i := slices.IndexFunc(r.rewrites, func(w segmentRewrite) bool { return w.base == s.Base })
	if i < 0 {
		return []piece{{to: s.Bytes}}
	}

	isNew := func(p piece) bool { return p.data != nil }
	return slices.DeleteFunc(slices.Clone(r.rewrites[i].pieces), isNew)
}

func (r *Repair) findGapsEndIn(base int64, p piece) (int64, error) {
	file, err := r.fs.OpenRead(segmentPath(r.Dir, base))
	if err != nil {
		return 0, err
	}
	defer file.Close()

	var end int64
	var sc scanner
	sc.reset(file, r.Format, p.from, p.to)
	for {
		f, err := readIntactFrame(&sc)
		if f == nil {
			return end, err
		}
		if hasGaps(f) {
			end = f.NextOffset()
		}
	}
}
