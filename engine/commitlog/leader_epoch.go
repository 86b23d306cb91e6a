package commitlog

import (
	"fmt"
	"slices"
	"sort"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
)

// EpochStart is an entry of the leader epoch cache (KIP-101): the first offset written in a leader epoch.
type EpochStart struct {
	Epoch int32 `json:"epoch"`
	Start int64 `json:"start_offset"`
}

// EpochError means that a leader epoch is older than the log's current epoch.
type EpochError struct {
	Dir            string
	Epoch, Current int32
}

func (e *EpochError) Error() string {
	return fmt.Sprintf("commitlog: the log in %s is at leader epoch %d and rejects stale epoch %d; "+
		"the leader of epoch %d has been replaced",
		e.Dir, e.Current, e.Epoch, e.Epoch)
}

func (*EpochError) Fault() (failure.Code, fault.Number) { return failure.Internal, 0 }

// Epochs returns the log's leader epochs, oldest first. The last one may have no records yet.
func (l *Log) Epochs() []EpochStart { return slices.Clone(*l.epochs.Load()) }

// LatestEpoch returns the current leader epoch, or 0 if there is none.
func (l *Log) LatestEpoch() int32 { return lastEpoch(*l.epochs.Load()) }

func lastEpoch(epochs []EpochStart) int32 {
	if len(epochs) == 0 {
		return 0
	}
	return epochs[len(epochs)-1].Epoch
}

// StartEpoch durably starts a leader epoch at the log end offset. Later appends belong to that epoch. Starting the
// current epoch again is a no-op.
//
// Errors: *EpochError, ErrClosed, *PoisonedError.
func (l *Log) StartEpoch(epoch int32) error {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	if err := l.Usable(); err != nil {
		return err
	}
	return l.enterEpoch(epoch)
}

// enterEpoch sets the leader epoch for the next frame, replacing any trailing epoch that has no records. l.writeMu
// must be held.
func (l *Log) enterEpoch(epoch int32) error {
	epochs := l.epochsBelow(l.active.end)
	current := lastEpoch(epochs)
	if epoch < current {
		return &EpochError{Dir: l.dir, Epoch: epoch, Current: current}
	}
	if epoch > current {
		epochs = append(epochs, EpochStart{Epoch: epoch, Start: l.active.end})
	}
	if !slices.Equal(epochs, *l.epochs.Load()) {
		l.epochs.Store(&epochs)
		if err := l.writeCheckpoint(nil); err != nil {
			return l.poisonAndWrap(err) // stop accepting writes, because it is unknown whether the new epoch reached the disk
		}
	}
	l.epoch = epoch
	return nil
}

// recoverEpochs drops leader epochs that start beyond the recovered log end offset. Such entries remain if a crash
// loses unsynced records, and would assign the wrong epoch to the records appended next.
func (l *Log) recoverEpochs() error {
	// Keep an epoch that starts exactly at the log end offset.
	epochs := l.epochsBelow(l.active.end + 1)
	l.epoch = lastEpoch(epochs)
	if len(epochs) == len(*l.epochs.Load()) || l.poisonErr != nil {
		return nil
	}
	l.epochs.Store(&epochs)
	if err := l.writeCheckpoint(nil); err != nil {
		return fmt.Errorf("commitlog: saving the leader epochs: %w", err)
	}
	return nil
}

func (l *Log) epochsBelow(offset int64) []EpochStart {
	epochs := slices.Clone(*l.epochs.Load())
	for len(epochs) > 0 && epochs[len(epochs)-1].Start >= offset {
		epochs = epochs[:len(epochs)-1]
	}
	return epochs
}

func (l *Log) truncateEpochs(endOffset int64) {
	epochs := l.epochsBelow(endOffset)
	l.epochs.Store(&epochs)
	l.epoch = lastEpoch(epochs)
}

func (l *Log) epochAt(offset int64) int32 {
	epochs := *l.epochs.Load()
	i := sort.Search(len(epochs), func(i int) bool { return epochs[i].Start > offset })
	return lastEpoch(epochs[:i])
}
