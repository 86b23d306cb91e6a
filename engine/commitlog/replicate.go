package commitlog

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/record"
)

// AppendReplica appends frames from the leader byte for byte. They must start at the log end offset and belong to the
// given leader epoch. It returns the new log end offset once they are durable, as defined by Options.Sync.
//
// Errors: *SequenceError (wrong offset or epoch), *EpochError, *record.FrameError, ErrEmptyAppend, ErrClosed,
// *PoisonedError (failed write or fsync). The frames may have been stored after a *PoisonedError,
// but not after the others.
func (l *Log) AppendReplica(frames []byte, epoch int32) (int64, error) {
	if len(frames) == 0 {
		return 0, ErrEmptyAppend
	}
	l.writeMu.Lock()
	if err := l.Usable(); err != nil {
		l.writeMu.Unlock()
		return 0, err
	}
	group, err := l.newReplicaGroup(frames, epoch)
	if err == nil {
		err = l.enterEpoch(epoch)
	}
	if err == nil && group.gaps && !l.compacted.Load() {
		err = l.allowGaps()
	}
	if err != nil {
		l.writeMu.Unlock()
		return 0, err
	}
	next := group.frames[len(group.frames)-1].next
	group.err = l.writeFrames(group)
	l.endRound(group, false)
	return next, group.err
}

// newReplicaGroup validates frames fetched from the leader, and returns them as one pending write (a commitGroup).
func (l *Log) newReplicaGroup(frames []byte, epoch int32) (*commitGroup, error) {
	group := &commitGroup{borrowed: true, base: l.active.end, done: make(chan struct{})}
	next := l.active.end
	for at := 0; at < len(frames); {
		f, err := l.format.Parse(frames[at:])
		if err != nil {
			return nil, err
		}
		if gap := f.Version != 2 && f.BaseOffset > next; gap {
			group.gaps = true // accept the offset gap, which compaction on the leader created
		} else if f.BaseOffset != next {
			return nil, &SequenceError{Dir: l.dir, What: fmt.Sprintf("got offset %d, expected %d", f.BaseOffset, next)}
		}
		if f.Version == 2 && f.LeaderEpoch != epoch {
			return nil, &SequenceError{Dir: l.dir, What: fmt.Sprintf("the batch at offset %d has leader epoch %d, expected %d",
				f.BaseOffset, f.LeaderEpoch, epoch)}
		}
		if next = f.NextOffset(); next > maxOffset {
			return nil, &SequenceError{Dir: l.dir, What: fmt.Sprintf("offset %d exceeds the maximum offset %d",
				f.LastOffset, int64(maxOffset))}
		}
		producer := producerEntryOf(&f)
		if producer != nil {
			producer.copied = true
		}
		group.frames = append(group.frames, frameRef{
			base: f.BaseOffset, next: next, size: len(f.Bytes), timestamp: maxTimestampOf(&f),
			txn: txnEventOf(&f), producer: producer,
		})
		at += len(f.Bytes)
	}
	group.parts = []writeBuffer{{buf: frames, frames: len(group.frames)}}
	return group, nil
}

// SequenceError means that replicated frames have an unexpected offset or leader epoch.
type SequenceError struct {
	Dir  string
	What string
}

func (e *SequenceError) Error() string {
	return fmt.Sprintf("commitlog: cannot append replicated frames to %s: %s; fetch again from the log end offset",
		e.Dir, e.What)
}

func (*SequenceError) Fault() (failure.Code, fault.Number) { return failure.Internal, 0 }

// FrameDigest identifies a frame by its content, so that two logs can be compared without
// sending either.
type FrameDigest struct {
	BaseOffset  int64  `json:"base_offset"`
	NextOffset  int64  `json:"next_offset"` // the frame holds offsets [BaseOffset, NextOffset)
	LeaderEpoch int32  `json:"leader_epoch"`
	Hash        uint64 `json:"hash"` // the first 8 bytes of SHA-256 over the frame
}

// FrameDigests returns the digests of up to n frames, starting at fromOffset.
//
// It returns the same errors as Reader.Next.
func (l *Log) FrameDigests(fromOffset int64, n int) ([]FrameDigest, error) {
	var digests []FrameDigest
	err := l.eachFrame(fromOffset, func(f record.Frame) bool {
		h := sha256.Sum256(f.Bytes)
		digests = append(digests, FrameDigest{
			BaseOffset: f.BaseOffset, NextOffset: f.NextOffset(), LeaderEpoch: l.epochAt(f.BaseOffset),
			Hash: binary.BigEndian.Uint64(h[:]),
		})
		return len(digests) < n
	})
	return digests, err
}

func (l *Log) eachFrame(from int64, visit func(record.Frame) bool) error {
	r, err := l.NewReader(from)
	if err != nil {
		return err
	}
	for {
		f, err := r.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil || !visit(f) {
			return err
		}
	}
}
