package kafkadir

import (
	"slices"

	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/topic"
)

// ApplyMetadataRecord applies a record to empty metadata.
func ApplyMetadataRecord(value []byte) {
	_ = (&kraftMetadata{topics: map[topic.ID]*kraftTopic{}}).applyRecord(value)
}

// MetadataTopics returns the non-internal topics in Kafka's metadata log.
func (d *Directory) MetadataTopics() (names []string) {
	for _, t := range d.kraft.topics {
		if !isKafkaInternal(t.name) {
			names = append(names, t.name)
		}
	}
	slices.Sort(names)
	return names
}

// CommitRecord encodes an offset commit as Kafka would.
func CommitRecord(group string, p node.Partition, offset int64) record.Record {
	r := commitRecord{group: group, p: p, Offset: offset}.encode()
	r.Headers = nil
	return r
}

// ReplayShareRecords returns the start offsets that records of __share_group_state leave.
func ReplayShareRecords(records ...record.Record) (starts []int64, err error) {
	state := map[shareKey]sharePosition{}
	for _, r := range records {
		if err := applyShareRecord(r, state); err != nil {
			return nil, err
		}
	}
	for _, s := range state {
		if !s.deleted {
			starts = append(starts, s.Offset)
		}
	}
	return starts, nil
}

// InSync returns the ISR of a partition in Kafka's metadata log.
func (d *Directory) InSync(name string, partition int32) []int32 {
	return d.kraft.byName(name).inSync[partition]
}
