package kafkadir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// SaveTopics appends the topic changes in image to Kafka's metadata log: creations, deletions, added partitions and
// settings, also those of groups. It fails if Kafka's files cannot be opened or written.
//
// Unless effective is nil, it also saves the retention that topics inherit from the broker, so that
// Kafka does not apply its own. effective returns a topic's settings with their sources.
func (k *WriteBack) SaveTopics(image *metadata.Image, effective func(*metadata.Topic) []topic.EffectiveSetting) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if image == k.saved {
		return nil
	}
	if effective != nil {
		if err := k.saveInherited(image, effective); err != nil {
			return err
		}
	}
	kraft := k.dir.kraft
	var out [][]byte
	for _, t := range slices.SortedFunc(maps.Values(kraft.topics), func(a, b *kraftTopic) int { return slices.Compare(a.id[:], b.id[:]) }) {
		now, gone := image.Topic(t.name), image.Deleted(t.name)
		if !isKafkaInternal(t.name) && (now != nil && now.ID != t.id || now == nil && gone != nil && gone.ID == t.id) {
			out = append(out, append(encodeRecordHeader(removeTopicRecord, 0), append(t.id[:], 0)...))
		}
	}
	for _, name := range image.Topics() {
		if name == groupsTopic || isKafkaInternal(name) {
			continue
		}
		t := image.Topic(name)
		made, err := k.prepareTopic(name, t.ID, len(t.Partitions), func(id int) int32 { return t.Partitions[id].LeaderEpoch })
		if err != nil {
			return err
		}
		settings := topic.Settings{}
		maps.Copy(settings, k.inherited[t.ID.String()].Settings)
		maps.Copy(settings, t.Settings)
		out = append(append(out, made...), k.encodeConfigChanges(name, t.ID, settings)...)
	}
	if err := k.appendMetadata(append(out, k.encodeGroupChanges(image)...)); err != nil {
		return err
	}
	if err := k.saveSettingsState(); err != nil {
		return err
	}
	if k.saved == nil {
		if err := vfs.WriteFileAtomic(vfs.OS, k.writeBackMarker, nil); err != nil {
			return err
		}
	}
	k.saved = image
	return nil
}

// prepareTopic returns the KRaft records that add a topic or its new partitions to Kafka's metadata. It also writes
// each new partition's partition.metadata file, which Kafka needs to recognize the log.
func (k *WriteBack) prepareTopic(name string, id topic.ID, partitions int, epoch func(int) int32) (out [][]byte, err error) {
	known := k.dir.kraft.topics[id]
	if known == nil {
		known = &kraftTopic{}
		out = append(out, append(appendCompactString(encodeRecordHeader(topicRecord, 0), name), append(id[:], 0)...))
	}
	for p := range partitions {
		if _, ok := known.epochs[int32(p)]; ok {
			continue
		}
		dir := filepath.Join(k.dir.Path, name+"-"+strconv.Itoa(p))
		if err := vfs.OS.MkdirAll(dir); err != nil {
			return nil, err
		}
		file := filepath.Join(dir, "partition.metadata")
		if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
			if err := vfs.WriteFileAtomic(vfs.OS, file, fmt.Appendf(nil, "version: 0\ntopic_id: %s\n", id)); err != nil {
				return nil, err
			}
		}
		out = append(out, k.encodePartition(id, p, epoch(p)))
	}
	return out, nil
}

// encodePartition encodes a PartitionRecord with this broker as the leader and only replica.
func (k *WriteBack) encodePartition(of topic.ID, id int, epoch int32) []byte {
	be, version := binary.BigEndian, min(k.dir.kraft.partitionVersion, 2)
	if k.dir.id == (topic.ID{}) {
		version = 0
	}
	b := be.AppendUint32(encodeRecordHeader(partitionRecord, version), uint32(id))
	b = append(b, of[:]...)
	node := uint32(k.broker)
	if k.dir.Node >= 0 { // Logbook's ID can differ, and must if Kafka's is 0
		node = uint32(k.dir.Node)
	}
	one := be.AppendUint32([]byte{2}, node) // a compact array with one element
	b = append(append(b, one...), one...)   // Replicas, Isr
	b = append(b, 1, 1)                     // empty RemovingReplicas and AddingReplicas
	b = be.AppendUint32(b, node)            // Leader
	b = be.AppendUint32(be.AppendUint32(b, uint32(epoch)), 0)
	if version > 0 {
		b = append(append(b, 2), k.dir.id[:]...) // Directories
	}
	return append(b, 0)
}

// encodeConfigChanges returns the ConfigRecords that update a topic's settings. It leaves settings that Logbook does
// not support unchanged.
func (k *WriteBack) encodeConfigChanges(name string, id topic.ID, now topic.Settings) (out [][]byte) {
	var before map[string]string
	if known := k.dir.kraft.topics[id]; known != nil {
		before = known.settings
	}
	for _, key := range slices.Sorted(maps.Keys(now)) {
		if n, _ := now.Number(key); key == "segment.bytes" && n < minSegmentBytes {
			k.logger.Warn("segment.bytes is below Kafka's minimum and is not written back; Kafka will use its default", "topic", name, "segment.bytes", n)
			continue
		}
		if value, ok := before[key]; !ok || value != now[key] {
			out = append(out, encodeConfig(topicResource, name, key, new(now[key])))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(before)) {
		if _, ok := now[key]; !ok && (topic.Settings{key: before[key]}).Check() == nil {
			out = append(out, encodeConfig(topicResource, name, key, nil))
		}
	}
	return out
}

// encodeConfig encodes a ConfigRecord. A nil value deletes the setting.
func encodeConfig(kind byte, resource, key string, value *string) []byte {
	b := append(encodeRecordHeader(configRecord, 0), kind)
	b = appendCompactString(appendCompactString(b, resource), key)
	if value != nil {
		b = appendCompactString(b, *value)
	} else {
		b = append(b, 0)
	}
	return append(b, 0)
}

// minSegmentBytes is the smallest segment.bytes that Kafka 4 accepts.
const minSegmentBytes = 1 << 20

// encodeRecordHeader encodes a metadata record's frame version, API key and record version.
func encodeRecordHeader(kind, version uint64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint([]byte{1}, kind), version)
}

func appendCompactString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s)+1)), s...)
}

// appendMetadata appends records to Kafka's metadata log and applies them in memory.
func (k *WriteBack) appendMetadata(values [][]byte) error {
	for some := range slices.Chunk(values, maxBatchRecords) {
		var records []record.Record
		for _, d := range some {
			records = append(records, record.Record{Value: d})
		}
		if err := k.append(MetadataTopic, 0, records); err != nil {
			return err
		}
		for _, d := range some {
			if err := k.dir.kraft.applyRecord(d); err != nil {
				return err
			}
		}
	}
	return nil
}

// maxBatchRecords is the maximum number of records in a batch written to Kafka's internal topics.
const maxBatchRecords = 500
