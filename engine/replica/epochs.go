package replica

import "logbook/engine/commitlog"

// Log is the state machine's view of the partition's log: its offset range and leader epoch history.
type Log struct {
	LogStartOffset, LogEndOffset int64
	// Epochs has the first offset of each leader epoch.
	// Invariant: the epochs increase, and their offsets do not decrease.
	Epochs []commitlog.EpochStart
	// FirstOffset is where a follower with an empty log starts to fetch. It is LogStartOffset rounded down to the start
	// of its batch.
	FirstOffset int64
}

// EpochEnd returns the log's largest leader epoch that does not exceed the given one, together with its end offset,
// like Kafka's OffsetForLeaderEpoch (KIP-101). The returned epoch is -1 if the log has no record that old.
func (l Log) EpochEnd(epoch int32) (int32, int64) {
	if epoch < 0 || l.LogEndOffset == l.LogStartOffset {
		return -1, l.LogStartOffset
	}
	found, end := int32(-1), l.LogEndOffset
	if len(l.Epochs) == 0 || l.Epochs[0].Start > l.LogStartOffset {
		found = 0 // records written before the first recorded epoch count as epoch 0
	}
	for _, e := range l.Epochs {
		if e.Start >= l.LogEndOffset {
			break // this epoch has no records
		}
		if e.Epoch > epoch {
			return found, e.Start
		}
		found = e.Epoch
	}
	return found, end
}

// LastEpoch returns the leader epoch of the last record, or -1 if the log is empty.
func (l Log) LastEpoch() int32 {
	epoch, _ := l.EpochEnd(1<<31 - 1)
	return epoch
}
