package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/schedule"
	"logbook/engine/metadata"
	"logbook/engine/service"
)

// maxConcurrentDeletions limits the partitions of one request that wait for their followers at a time.
const maxConcurrentDeletions = 256

// handleDeleteRecords serves DeleteRecords (KIP-107).
func (c *conn) handleDeleteRecords(q *kmsg.DeleteRecordsRequest) *kmsg.DeleteRecordsResponse {
	r := q.ResponseKind().(*kmsg.DeleteRecordsResponse)
	var deletions []func()
	for _, t := range q.Topics {
		rt := kmsg.NewDeleteRecordsResponseTopic()
		rt.Topic = t.Topic
		rt.Partitions = make([]kmsg.DeleteRecordsResponseTopicPartition, len(t.Partitions))
		for i, p := range t.Partitions {
			rp := &rt.Partitions[i]
			rp.Partition, rp.LowWatermark = p.Partition, -1
			if rp.ErrorCode = c.authorizeTopic(metadata.Delete, t.Topic); rp.ErrorCode != 0 {
				continue
			}
			of := service.Partition{Topic: storedName(t.Topic), ID: int(p.Partition)}
			deletions = append(deletions, func() {
				rp.LowWatermark, rp.ErrorCode = c.deleteBelow(of, p.Offset)
			})
		}
		r.Topics = append(r.Topics, rt)
	}

	_ = schedule.Each(len(deletions), maxConcurrentDeletions, func(i int) error {
		deletions[i]()
		return nil // each partition has its own error code
	})
	return r
}

// deleteBelow deletes the records below offset and returns the new log start offset. Offset -1 means the high watermark.
func (c *conn) deleteBelow(p service.Partition, offset int64) (start int64, code int16) {
	state, err := c.f.svc.PartitionState(p)
	if err != nil {
		return -1, errorCode(err)
	}
	if offset == -1 {
		offset = state.HighWatermark
	}
	if offset < 0 || offset > state.HighWatermark {
		return -1, kerr.OffsetOutOfRange.Code
	}
	start, err = awaitErr(func(done func(int64, error)) { c.f.svc.DeleteRecords(p, offset, done) })
	c.logChange("delete_records", details{"partition": p, "below": offset}, err)
	if err != nil {
		return -1, errorCode(err)
	}
	return start, 0
}
