package kafkatest

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// describe returns a request that is a point as a step. Commits count from startOffsets.
func (r *Run) describe(q request, startOffsets map[string]int64) step {
	name := kmsg.NameForKey(q.body.Key())
	s := step{series: series{name, requestSeries}, faults: requestFaults}
	var details []string
	offsets := map[commitKey]int64{}
	addOffset := func(group, topic string, partition int32, offset int64) {
		key := commitKey{name, group, partitionName(topic, partition)}
		offsets[key], details = offset, append(details, fmt.Sprintf("%s, offset %d", key.partition, offset))
	}
	countCommitted := func(last int) int {
		for key, offset := range offsets {
			from, fetched := startOffsets[key.partition]
			if _, seen := r.trace.committed[key]; !seen && !fetched {
				from = offset - 1 // it passes no record that the service has read, so it is one point
			}
			from = max(from, r.trace.committed[key])
			last += int(max(offset-from, 0))
			r.trace.committed[key] = max(offset, r.trace.committed[key])
		}
		return last
	}
	// A transaction may hold any number of records, so its steps are numbered by the last record that was written.
	countWritten := func(last int) int { return max(last+1, r.trace.counts[series{kmsg.Produce.Name(), requestSeries}]) }
	switch body := q.body.(type) {
	case *kmsg.ProduceRequest:
		batches := r.listBatches(body)
		for _, b := range batches {
			details = append(details, fmt.Sprintf("%d to %s", b.records, b.partition))
		}
		s.faults = produceFaults
		s.covers = func(last int) int {
			for _, b := range batches {
				if n := r.trace.planned.n; last < n && n <= last+b.records {
					r.trace.plannedBatch = b
				}
				r.trace.written[b.partition] = true
				last += b.records
			}
			return last
		}
		if !q.hasResponse() {
			s.faults = unansweredFaults
		}
	case *kmsg.OffsetCommitRequest:
		for _, t := range body.Topics {
			for _, p := range t.Partitions {
				addOffset(body.Group, r.topicName(t.Topic, t.TopicID), p.Partition, p.Offset)
			}
		}
		s.covers = countCommitted
	case *kmsg.TxnOffsetCommitRequest:
		for _, t := range body.Topics {
			for _, p := range t.Partitions {
				addOffset(body.Group, r.topicName(t.Topic, t.TopicID), p.Partition, p.Offset)
			}
		}
		s.covers = countCommitted
	case *kmsg.AddOffsetsToTxnRequest:
		s.covers = countWritten
	case *kmsg.EndTxnRequest:
		s.covers, details = countWritten, []string{"abort"}
		if body.Commit {
			details[0] = "commit"
		}
	}
	slices.Sort(details)
	s.text = strings.TrimSuffix("sends "+name+": "+strings.Join(details, "; "), ": ")
	return s
}

// A producedBatch is the part of a Produce request for one partition.
type producedBatch struct {
	index     batchIndex
	partition string
	records   int
}

// listBatches sorts the batches by partition, because clients send them in random order.
func (r *Run) listBatches(q *kmsg.ProduceRequest) (batches []producedBatch) {
	for i, t := range q.Topics {
		for j, p := range t.Partitions {
			var batch kmsg.RecordBatch
			if batch.ReadFrom(p.Records) != nil || batch.Magic < 2 {
				batch.NumRecords = 1 // an old message set has no count
			}
			batches = append(batches, producedBatch{
				index:     batchIndex{i, j},
				partition: partitionName(r.topicName(t.Topic, t.TopicID), p.Partition),
				records:   max(int(batch.NumRecords), 1),
			})
		}
	}

	slices.SortFunc(batches, func(a, b producedBatch) int {
		return strings.Compare(a.partition, b.partition)
	})
	return batches
}

func partitionName(topic string, partition int32) string {
	return fmt.Sprintf("%s/%d", topic, partition)
}

// topicName returns the name of a topic that a request gives by name or by ID.
func (c *Cluster) topicName(name string, id [16]byte) string {
	if name != "" {
		return name
	}
	for _, b := range c.brokers {
		if s := c.Server(b.id); s != nil {
			if t := s.Service().Image().TopicByID(id); t != nil {
				return t.Name
			}
		}
	}
	return hex.EncodeToString(id[:])
}
