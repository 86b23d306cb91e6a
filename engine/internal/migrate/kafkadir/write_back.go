package kafkadir

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"
	"unicode/utf16"

	"logbook/engine/commitlog"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// WriteBack keeps Kafka's internal topics up to date while Logbook runs on a Kafka data directory, so that the user can
// switch back to Kafka. It records topic, offset and transaction changes. It is safe for concurrent use.
type WriteBack struct {
	dir    *Directory
	files  *FS
	broker replica.BrokerID
	logger *slog.Logger

	writeBackMarker  string // path of a marker file, created once Logbook has written its topics to Kafka's metadata log
	inheritedPath    string // path of inheritedFile
	writtenUntilPath string // path of writtenUntilFile
	settingsPath     string // path of settingsFile

	mu         sync.Mutex
	saved      *metadata.Image
	inherited  map[string]inheritance
	settings   settingsState
	groups     map[string]*groupState
	staleUntil time.Time // Kafka's offset commits up to this time are stale and must not overwrite Logbook's offsets
	logs       map[partitionPath]*commitlog.Log
	// writtenUntil is the content of writtenUntilFile.
	writtenUntil time.Time
	// shares is the content of __share_group_state.
	shares map[shareKey]sharePosition
	// transactions is the content of __transaction_state, by transactional ID.
	transactions map[string]storedTransaction
	// hasCoordinator is true if Logbook's data directory has coordinator state, which may include open transactions.
	hasCoordinator bool
	// undecided holds an abort marker for each open transaction that TakeOver left to Logbook's coordinator.
	undecided map[node.Partition][]record.Marker
}

// close closes the logs of Kafka's topics.
func (k *WriteBack) close() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	var errs []error
	for _, l := range k.logs {
		errs = append(errs, l.Close())
	}
	clear(k.logs)
	return errors.Join(errs...)
}

// append writes one batch to a Kafka internal topic.
func (k *WriteBack) append(name string, partition int, records []record.Record) error {
	l, err := k.openLog(partitionPath{topic: name, partition: partition})
	if err == nil {
		_, err = l.Append(records...)
	}
	if err != nil {
		return fmt.Errorf("kafkadir: writing to Kafka's %s-%d: %w", name, partition, err)
	}
	return nil
}

// openLog opens a partition of a Kafka internal topic for writing. New batches get the last leader epoch that Kafka
// used.
func (k *WriteBack) openLog(p partitionPath) (*commitlog.Log, error) {
	if l := k.logs[p]; l != nil {
		return l, nil
	}
	if _, err := k.files.adoptPartition(p.topic, Partition{ID: p.partition, Dir: k.files.kafkaDir(p)}, nil); err != nil {
		return nil, err
	}
	l, err := commitlog.Open(topic.PartitionDir(filepath.Join(k.files.topics, p.topic), p.partition), commitlog.Options{FS: k.files})
	if err != nil {
		return nil, err
	}
	if err := l.StartEpoch(max(l.LatestEpoch(), k.leaderEpoch(p))); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	k.logs[p] = l
	return l, nil
}

// leaderEpoch returns Kafka's last leader epoch for a partition.
func (k *WriteBack) leaderEpoch(p partitionPath) int32 {
	if p.topic == MetadataTopic {
		return k.dir.kraft.epoch
	}
	if t := k.dir.kraft.byName(p.topic); t != nil {
		return t.epochs[int32(p.partition)]
	}
	return 0
}

// internalTopicSettings holds the settings with which Kafka creates its internal topics.
var internalTopicSettings = map[string]topic.Settings{
	offsetsTopic:      {"cleanup.policy": "compact", "compression.type": "producer", "segment.bytes": "104857600"},
	shareStateTopic:   {"cleanup.policy": "delete", "compression.type": "producer", "segment.bytes": "104857600", "retention.ms": "-1"},
	transactionsTopic: {"cleanup.policy": "compact", "compression.type": "uncompressed", "segment.bytes": "104857600", "unclean.leader.election.enable": "false"},
}

// defaultInternalPartitions is Kafka's default partition count for its internal topics.
const defaultInternalPartitions = 50

// ensureInternalTopic returns an internal topic's partition count, creating the topic with Kafka's defaults if needed.
func (k *WriteBack) ensureInternalTopic(name string) (int, error) {
	if t := k.dir.kraft.byName(name); t != nil {
		return len(t.epochs), nil
	}
	id, err := topic.NewID(rand.Reader)
	if err != nil {
		return 0, err
	}
	made, err := k.prepareTopic(name, id, defaultInternalPartitions, func(int) int32 { return 0 })
	if err != nil {
		return 0, err
	}
	for p := range defaultInternalPartitions {
		file := filepath.Join(k.files.kafkaDir(partitionPath{topic: name, partition: p}), fmt.Sprintf("%020d.log", 0))
		if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
			if err := vfs.WriteFileAtomic(vfs.OS, file, nil); err != nil {
				return 0, err
			}
		}
	}
	return defaultInternalPartitions, k.appendMetadata(append(made, k.encodeConfigChanges(name, id, internalTopicSettings[name])...))
}

// coordinatorPartition maps a group or transactional ID to a partition as Kafka does, using Java's String.hashCode.
func coordinatorPartition(name string, partitions int) int {
	hash := int32(0)
	for _, unit := range utf16.Encode([]rune(name)) {
		hash = 31*hash + int32(unit)
	}
	if hash < 0 {
		hash = -hash
	}
	return int(max(hash, 0)) % partitions // as in Kafka's Utils.abs, a hash of math.MinInt32 becomes 0
}
