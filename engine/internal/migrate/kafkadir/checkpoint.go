package kafkadir

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"logbook/engine/vfs"
)

// startOffsetsFile is Kafka's checkpoint of log start offsets. It lists the partitions whose log starts after the
// first segment's base offset, as it can after DeleteRecords.
const startOffsetsFile = "log-start-offset-checkpoint"

// recoveryPointsFile is Kafka's checkpoint of the offsets below which each log is fsynced.
const recoveryPointsFile = "recovery-point-offset-checkpoint"

// offsetCheckpoint is one of Kafka's files that hold an offset for each partition.
type offsetCheckpoint struct {
	file    string
	mu      sync.Mutex
	offsets map[string]int64 // keyed by partition, as in "flights-0"; nil until loaded
}

// Logbook stores each partition's log start offset in a checkpoint file. These are its name and its size limit in
// bytes.
const (
	checkpointFile = "checkpoint"
	maxCheckpoint  = 1 << 30
)

// updateFromCheckpoint reads a partition's log start offset from Logbook's JSON checkpoint, and stores it in Kafka's
// log-start-offset-checkpoint file.
func (s *offsetCheckpoint) updateFromCheckpoint(topic string, partition int, checkpoint []byte) error {
	var log struct {
		Start int64 `json:"log_start_offset"`
		First int64 `json:"first_base_offset"`
	}
	if err := json.NewDecoder(bytes.NewReader(checkpoint)).Decode(&log); err != nil {
		return fmt.Errorf("kafkadir: decoding the checkpoint of %s-%d: %w", topic, partition, err)
	}
	if log.Start <= log.First {
		log.Start = 0
	}
	return s.set(topic, partition, log.Start)
}

// set stores a partition's offset. Zero removes the entry.
func (s *offsetCheckpoint) set(topic string, partition int, offset int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.offsets == nil {
		var err error
		if s.offsets, err = readOffsetCheckpoint(s.file); err != nil {
			return err
		}
		if s.offsets == nil {
			s.offsets = map[string]int64{}
		}
	}
	name := fmt.Sprintf("%s-%d", topic, partition)
	if s.offsets[name] == offset {
		return nil
	}
	next := maps.Clone(s.offsets)
	next[name] = offset
	if offset == 0 {
		delete(next, name)
	}
	var text strings.Builder
	fmt.Fprintf(&text, "0\n%d\n", len(next))
	for _, name := range slices.Sorted(maps.Keys(next)) {
		topicName, partition, _ := strings.CutLast(name, "-")
		fmt.Fprintf(&text, "%s %s %d\n", topicName, partition, next[name])
	}
	if err := vfs.WriteFileAtomic(vfs.OS, s.file, []byte(text.String())); err != nil {
		return err
	}
	s.offsets = next
	return nil
}
