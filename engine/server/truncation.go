package server

import (
	"logbook/engine/internal/fault"
	"logbook/engine/service"
	"logbook/engine/wire"
)

// checkTruncation fails a fetch whose reader has passed offsets that the log has reused since, as
// after an unclean election. The reader would skip the new records there.
func (b *Server) checkTruncation(q wire.Fetch, f service.Fetched) error {
	if q.OffsetEpoch == nil || *q.OffsetEpoch >= f.PartitionState.LeaderEpoch {
		return nil
	}
	if t := b.service.Image().Topic(q.Topic); t == nil || *q.OffsetEpoch < t.Epoch {
		return nil // the reply tells the reader that the topic was recreated
	}

	_, end, err := b.service.EpochEnd(f.Partition, *q.OffsetEpoch)
	if err != nil || max(end, f.PartitionState.LogStartOffset) >= q.Offset {
		return err
	}
	return fault.Truncated(f.Partition, q.Offset, f.PartitionState.LogStartOffset, end)
}
