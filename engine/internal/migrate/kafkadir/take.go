package kafkadir

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/internal/storage/disk"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// TakeOver prepares a stopped Apache Kafka broker's data directory so that Logbook can serve it in place. It scans
// every log and imports the topics into Logbook's metadata log. Open the Logbook broker on the returned file system,
// with no peers and no Raft quorum (Controller: "manual").
//
// TakeOver holds Kafka's lock file until the returned Closer is closed. Kafka can then start again, and sees all new
// records. It sees topic and group changes only if the caller wrote them back to Kafka's files, using FS.WriteBack.
//
// It ends the transactions that Kafka left open. For Logbook's own, see WriteBack.StaleTransactions.
//
// Errors: *LayoutError, *commitlog.CorruptionError, vfs.ErrLocked (Kafka is running), ErrNotAlone, and a
// refusal of Directory.Retention, which changes none of Kafka's files.
func TakeOver(d *Directory, data string, broker replica.BrokerID, logger *slog.Logger) (_ *FS, _ io.Closer, err error) {
	if err := d.checkSingleNode(); err != nil {
		return nil, nil, err
	}
	lock, err := lockAsKafka(filepath.Join(d.Path, ".lock"))
	if err != nil {
		return nil, nil, fmt.Errorf("kafkadir: %s: %w; stop the broker that is using this directory", d.Path, err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, lock.Close())
		}
	}()
	for _, t := range d.Topics {
		for _, p := range t.Partitions {
			if err := p.checkMessageFormat(); err != nil {
				return nil, nil, err
			}
		}
	}
	f := NewFS(d.Path, data)
	k := &WriteBack{dir: d, files: f, broker: broker, logger: logger, logs: map[partitionPath]*commitlog.Log{}, undecided: map[node.Partition][]record.Marker{}}
	k.inheritedPath = filepath.Join(data, inheritedFile)
	if err := k.loadInherited(); err != nil {
		return nil, nil, err
	}
	if err := k.loadSettingsState(data); err != nil {
		return nil, nil, err
	}
	store, image, err := metadata.OpenStore(filepath.Join(data, metadata.LogName), commitlog.Options{})
	if err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	if err := k.checkRetention(image); err != nil {
		return nil, nil, err
	}

	// Remove Kafka's clean shutdown marker, so that Kafka rebuilds its indexes when it next starts. Logbook does not
	// update them.
	if err := os.Remove(filepath.Join(d.Path, ".kafka_cleanshutdown")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, &LayoutError{Path: d.Path, Reason: err.Error()}
	}
	if k.groups, err = d.readGroups(); err != nil {
		return nil, nil, err
	}
	if k.transactions, err = d.readTransactions(); err != nil {
		return nil, nil, err
	}
	_, err = os.Stat(filepath.Join(f.topics, groupsTopic))
	k.hasCoordinator = !errors.Is(err, fs.ErrNotExist)
	if err := d.upgradeLogs(data, logger); err != nil {
		logger.Warn("cannot rewrite the batches of release 1.2 or earlier that Kafka rejects; will retry at the next start", "error", err)
	}
	epochs := map[string][]int32{}
	var topics []Topic
	for _, t := range d.Topics {
		if isKafkaInternal(t.Name) {
			continue
		}
		for _, p := range t.Partitions {
			last, err := f.adoptPartition(t.Name, p, k)
			if err != nil {
				return nil, nil, err
			}
			epochs[t.Name] = append(epochs[t.Name], max(0, k.leaderEpoch(partitionPath{topic: t.Name, partition: p.ID})+1-startupEpochBumps, last-startupEpochBumps))
		}
		if old := image.Topic(t.Name); old != nil && old.EverDeferredFsync() && !store.WasClosedCleanly() {
			if err := f.markSuspect(t); err != nil {
				return nil, nil, err
			}
		}
		if left := d.Unknown[t.Name]; len(left) > 0 {
			logger.Warn("ignoring unsupported topic settings", "topic", t.Name, "settings", strings.Join(left, ", "))
		}
		t.Settings = k.ownSettings(t)
		topics = append(topics, t)
	}
	if err := errors.Join(k.endTransactions(time.Now()), k.adoptTopics(topics, epochs, data, store, image)); err != nil {
		return nil, nil, errors.Join(err, k.close())
	}
	f.WriteBack = k
	return f, closers{k.close, lock.Close}, nil
}

// startupEpochBumps is how many times Logbook bumps each leader epoch before it serves a Kafka directory. Every broker
// start is one bump, and the broker starts twice: once to import offsets, and once to serve clients.
//
// Imported epochs are lowered by this amount to compensate. Otherwise Logbook would write a higher epoch than the next
// one that Kafka will use, and the log's epochs would go backward after a switch back to Kafka.
const startupEpochBumps = 2

// closers is an io.Closer that calls its functions in order.
type closers []func() error

func (c closers) Close() error {
	var errs []error
	for _, f := range c {
		errs = append(errs, f())
	}
	return errors.Join(errs...)
}

// ErrNotAlone reports that a Kafka data directory is not from a single-node KRaft cluster. Logbook cannot serve it in
// place, because the cluster's other nodes would not see Logbook's metadata changes.
var ErrNotAlone = errors.New("only a single-node KRaft cluster can be served in place; " +
	"copy the topics from the running cluster with `logbook copy` instead")

// checkSingleNode returns an error unless the directory holds an entire cluster.
func (d *Directory) checkSingleNode() error {
	for _, t := range d.Topics {
		if t.Name == groupsTopic {
			return &LayoutError{Path: d.Path, Reason: fmt.Sprintf("the Kafka topic %s conflicts with Logbook's internal topic of that name", groupsTopic)}
		}
		if id := t.Missing(); id >= 0 && !isKafkaInternal(t.Name) {
			return fmt.Errorf("kafkadir: %s: topic %s is missing partition %d: %w", d.Path, t.Name, id, ErrNotAlone)
		}
	}
	switch kraft := d.kraft; {
	case !kraft.hasLog:
		return fmt.Errorf("kafkadir: %s has no KRaft metadata log (%s-0): %w", d.Path, MetadataTopic, ErrNotAlone)
	case kraft.controllers > 1:
		return fmt.Errorf("kafkadir: %s belongs to a cluster with %d controllers: %w", d.Path, kraft.controllers, ErrNotAlone)
	case kraft.controllers == 1 && d.Node >= 0 && int(kraft.controller) != d.Node:
		return fmt.Errorf("kafkadir: %s belongs to broker %d, which uses a separate controller (node %d): %w", d.Path, d.Node, kraft.controller, ErrNotAlone)
	}
	if broker, name, found := d.findOtherBroker(); found {
		return fmt.Errorf("kafkadir: %s: broker %d has a partition of %s: %w", d.Path, broker, name, ErrNotAlone)
	}
	return nil
}

// adoptPartition scans a Kafka partition, indexes it in memory, and returns its latest leader epoch. If k is not nil,
// it also writes markers to end the transactions that Kafka left open.
func (f *FS) adoptPartition(name string, p Partition, k *WriteBack) (int32, error) {
	dir := topic.PartitionDir(filepath.Join(f.topics, name), p.ID)
	if err := f.mem.MkdirAll(dir); err != nil {
		return 0, err
	}
	err := commitlog.Adopt(f, dir, p.Start, p.Synced)
	if none, ok := errors.AsType[*commitlog.NotALogError](err); ok {
		return 0, &LayoutError{Path: p.Dir, Reason: none.Reason}
	}
	if err != nil {
		return 0, p.explainCorruption(err)
	}
	l, err := commitlog.Open(dir, commitlog.Options{FS: f})
	if err != nil {
		return 0, err
	}
	if k != nil {
		if err := k.writeMarkers(node.Partition{Topic: name, ID: p.ID}, l, time.Now()); err != nil {
			return 0, errors.Join(err, l.Close())
		}
	}
	return l.LatestEpoch(), l.Close()
}

// markSuspect has the groups of a topic checked before it is served, because a power failure may
// have taken its last records. An adopted log does not show that by itself.
func (f *FS) markSuspect(t Topic) error {
	for _, p := range t.Partitions {
		dir := topic.PartitionDir(filepath.Join(f.topics, t.Name), p.ID)
		if err := vfs.WriteNew(f, filepath.Join(dir, disk.SuspectMarker), nil); err != nil {
			return err
		}
	}
	return nil
}

// writeBackMarkerFile names a marker file in Logbook's data directory. It exists once Logbook has copied its metadata
// to Kafka's metadata log. From then on, Kafka's log is the source of truth at startup.
const writeBackMarkerFile = "kafka-was-told"

// adoptTopics updates Logbook's metadata log to match Kafka's topics, and its settings of groups.
func (k *WriteBack) adoptTopics(
	topics []Topic, epochs map[string][]int32, data string, store *metadata.Store, image *metadata.Image,
) error {
	_, err := os.Stat(filepath.Join(data, writeBackMarkerFile))
	synced := err == nil
	k.writeBackMarker = filepath.Join(data, writeBackMarkerFile)
	var out []metadata.Record
	if _, known := image.Broker(k.broker); !known {
		out = append(out, metadata.Record{Broker: &metadata.BrokerRecord{ID: k.broker}})
	}
	exists := map[string]bool{}
	for _, t := range topics {
		old := image.Topic(t.Name)
		if k.dir.kraft.topics[t.ID] == nil && old == nil && len(k.dir.kraft.topics) > 0 {
			k.logger.Warn("ignoring leftover files of a topic that is not in Kafka's metadata", "topic", t.Name)
			continue
		}
		exists[t.Name] = true
		made, err := adoptTopic(t, old, image.Deleted(t.Name), epochs[t.Name], k.broker, synced)
		if err != nil {
			return err
		}
		out = append(out, made...)
	}
	// Delete from Logbook's metadata every topic that no longer exists in Kafka's.
	for _, name := range image.Topics() {
		if t := image.Topic(name); !exists[name] && name != groupsTopic {
			out = append(out, metadata.Record{Topic: deletion(t, t.Version+1)})
		}
	}
	out = append(out, k.importGroupSettings(image)...)
	if _, err := image.Apply(out...); err != nil {
		return fmt.Errorf("kafkadir: importing topic metadata: %w", err)
	}
	if err := store.Append(out); err != nil {
		return err
	}
	return k.saveSettingsState()
}

func deletion(t *metadata.Topic, version int64) *metadata.TopicRecord {
	return &metadata.TopicRecord{
		Name: t.Name, ID: t.ID, Partitions: len(t.Partitions), Replication: 1, Partitioner: t.Partitioner, Version: version,
		Deleted: true,
	}
}

// adoptTopic returns the metadata records that import a Kafka topic into Logbook. If Logbook already has a topic of
// that name, it is oldTopic. If Logbook has deleted one, deletionRecord is its tombstone. Either may be nil.
func adoptTopic(
	t Topic, oldTopic *metadata.Topic, deletionRecord *metadata.TopicRecord, epochs []int32, broker replica.BrokerID, synced bool,
) (out []metadata.Record, err error) {
	r := metadata.TopicRecord{
		Name: t.Name, ID: t.ID, Partitions: len(t.Partitions), Replication: 1, Partitioner: topic.Murmur2.Name(), Settings: t.Settings,
		Version: 1,
	}
	if oldTopic != nil {
		if r.ID == (topic.ID{}) {
			r.ID = oldTopic.ID
		}
		// Kafka has no configs for this topic, possibly because Logbook has not yet copied its own to Kafka's metadata log.
		// Keep Logbook's configs so that they are not lost.
		if len(r.Settings) == 0 && !synced {
			r.Settings = oldTopic.Settings
		}
		r.Version = oldTopic.Version + 1
	}
	if deletionRecord != nil {
		r.Version = deletionRecord.Version + 1
	}
	if r.ID == (topic.ID{}) {
		if r.ID, err = topic.NewID(rand.Reader); err != nil {
			return nil, err
		}
	}
	if oldTopic != nil && oldTopic.ID != r.ID {
		out = append(out, metadata.Record{Topic: deletion(oldTopic, r.Version)})
		r.Version++
	}
	out = append(out, metadata.Record{Topic: &r})
	for id, epoch := range epochs {
		a := replica.Assignment{Version: 1, Leader: broker, LeaderEpoch: epoch, Replicas: []replica.BrokerID{broker}, ISR: []replica.BrokerID{broker}}
		if oldTopic != nil && oldTopic.ID == r.ID && id < len(oldTopic.Partitions) {
			a.Version = oldTopic.Partitions[id].Version + 1
		}
		out = append(out, metadata.Record{Partition: &metadata.PartitionRecord{Topic: t.Name, TopicID: r.ID, Partition: id, Assignment: a}})
	}
	return out, nil
}
