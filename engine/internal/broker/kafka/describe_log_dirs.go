package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/metadata"
	"logbook/engine/service"
)

// handleDescribeLogDirs serves DescribeLogDirs (KIP-113) for the single data directory. v4 adds the volume size (KIP-827).
func (c *conn) handleDescribeLogDirs(q *kmsg.DescribeLogDirsRequest) *kmsg.DescribeLogDirsResponse {
	r := q.ResponseKind().(*kmsg.DescribeLogDirsResponse)
	if r.ErrorCode = c.authorizeCluster(metadata.Describe); r.ErrorCode != 0 {
		return r
	}
	dir := kmsg.NewDescribeLogDirsResponseDir()
	dir.Dir = c.f.svc.Dir()
	dir.TotalBytes, dir.UsableBytes = c.f.Volume()
	wanted := func(p service.Partition) bool {
		if q.Topics == nil {
			return true
		}
		for _, t := range q.Topics {
			if t.Topic == externalName(p.Topic) && slices.Contains(t.Partitions, int32(p.ID)) {
				return true
			}
		}
		return false
	}
	for p, size := range c.f.svc.Sizes() {
		if !wanted(p) {
			continue
		}
		if n := len(dir.Topics); n == 0 || dir.Topics[n-1].Topic != externalName(p.Topic) {
			t := kmsg.NewDescribeLogDirsResponseDirTopic()
			t.Topic = externalName(p.Topic)
			dir.Topics = append(dir.Topics, t)
		}
		rp := kmsg.NewDescribeLogDirsResponseDirTopicPartition()
		rp.Partition, rp.Size = int32(p.ID), size
		t := &dir.Topics[len(dir.Topics)-1]
		t.Partitions = append(t.Partitions, rp)
	}
	r.Dirs = append(r.Dirs, dir)
	return r
}
