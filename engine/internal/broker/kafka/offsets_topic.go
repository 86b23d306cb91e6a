package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/record"
	"logbook/engine/service"
)

// Lag monitors read committed offsets from __consumer_offsets. Logbook stores them in its own format and converts them
// on fetch. Each record keeps its log offset. Group membership and transaction records are omitted.

// storedName maps __consumer_offsets to __groups, the topic in which Logbook stores offsets. Other names are
// unchanged.
func storedName(name string) string {
	if name == coordinator.OffsetsTopic {
		return coordinator.GroupsTopic
	}
	return name
}

// maxOffsetsScanBytes limits how much of the log one fetch scans for commits.
const maxOffsetsScanBytes = 8 << 20

// fetchCommits serves a fetch from one partition of __consumer_offsets.
func (c *conn) fetchCommits(p int, from int64, rp *kmsg.FetchResponseTopicPartition) {
	of := service.Partition{Topic: coordinator.GroupsTopic, ID: p}
	var commits []record.Record
	var epoch int32
	for scanned := 0; scanned < maxOffsetsScanBytes && len(commits) == 0; {
		got := await(func(done func([]service.Fetched)) {
			c.f.svc.Fetch(service.Fetch{Partitions: []service.FetchPartition{{Partition: of, Offset: from, MaxBytes: 1 << 20}}}, done)
		})[0]
		if rp.ErrorCode = fetchErrorCode(got.Err); rp.ErrorCode != 0 {
			return
		}
		rp.HighWatermark, rp.LastStableOffset = got.PartitionState.HighWatermark, got.PartitionState.HighWatermark
		rp.LogStartOffset = got.PartitionState.LogStartOffset
		epoch = got.PartitionState.LeaderEpoch
		for r, err := range got.Records(from) {
			if err != nil {
				rp.ErrorCode = kerr.CorruptMessage.Code
				return
			}
			if s, ok := coordinator.StoredCommitOf(r); ok {
				commits = append(commits, toKafkaCommit(s, r))
			}
		}
		next := got.Next
		scanned += max(1, len(got.Frames))
		got.Free()
		if next <= from {
			break // end of the log
		}
		from = next
	}
	if len(commits) == 0 {
		return
	}

	// After a leader change, a client rewinds to the end of its last batch's epoch, if that is behind
	// it. The current epoch never is.
	encoding := record.Encoding{KeepOffsets: true, LastOffset: from - 1, LeaderEpoch: epoch}
	frames, err := record.V2.AppendFrames(nil, commits, encoding)
	if err != nil {
		rp.ErrorCode = kerr.UnknownServerError.Code
		return
	}
	rp.RecordBatches = frames
}

// toKafkaCommit encodes a committed offset in Kafka's __consumer_offsets format.
func toKafkaCommit(s coordinator.StoredCommit, r record.Record) record.Record {
	key := kmsg.NewOffsetCommitKey()
	key.Version, key.Group, key.Topic, key.Partition = 1, s.Group, s.Partition.Topic, int32(s.Partition.ID)
	out := record.Record{Offset: r.Offset, Timestamp: r.Timestamp, Key: key.AppendTo(nil)}
	if !s.Removed {
		v := kmsg.NewOffsetCommitValue()
		v.Version, v.Offset, v.LeaderEpoch, v.Metadata, v.CommitTimestamp = 3, s.Offset, s.Note.LeaderEpoch, s.Note.Metadata, r.Timestamp.UnixMilli()
		out.Value = v.AppendTo(nil)
	}
	return out
}
