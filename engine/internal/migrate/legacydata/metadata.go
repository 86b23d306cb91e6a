package legacydata

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// clusterMetadata is the metadata read from a data directory in the old layout.
type clusterMetadata struct {
	brokers          []replica.BrokerID
	topics           []topicMetadata // sorted by name
	hasOffsetsLog    bool            // committed offsets are in a separate log that must be migrated
	derivedPlacement bool            // true if replica assignments were not stored and had to be computed from the broker list
}

type topicMetadata struct {
	name, partitioner string
	replication       int
	assignments       []replica.Assignment
}

// records converts s to metadata records.
func (s *clusterMetadata) records() []metadata.Record {
	var out []metadata.Record
	for _, id := range s.brokers {
		out = append(out, metadata.Record{Broker: &metadata.BrokerRecord{ID: id}})
	}
	for _, t := range s.topics {
		r := t.record()
		out = append(out, metadata.Record{Topic: r})
		for p, a := range t.assignments {
			out = append(out, controller.Assigned(r.ID, topic.Partition{Topic: t.name, ID: p}, a))
		}
	}
	return out
}

func (t *topicMetadata) record() *metadata.TopicRecord {
	return &metadata.TopicRecord{
		Name: t.name, ID: topicID(t.name), Partitions: len(t.assignments), Replication: t.replication, Partitioner: t.partitioner, Version: 1,
	}
}

// topicID derives a topic ID from the name, because the old layout has no IDs and every broker must compute the same
// one. For the internal __groups topic, the result matches the ID that brokers assign.
func topicID(name string) topic.ID {
	if name != groupsTopic {
		name = "first layout: " + name
	}
	sum := sha256.Sum256([]byte(name))
	id, _ := topic.NewID(bytes.NewReader(sum[:])) // cannot fail: the digest is long enough
	return id
}

// maxFileBytes limits the size of a metadata file. Ten thousand partitions take about 2 MB.
const maxFileBytes = 64 << 20

// readJSON decodes a JSON file and rejects unknown fields.
func (d *Directory) readJSON(file string, into any) error {
	data, err := vfs.ReadFile(d.Log.FS, file, maxFileBytes)
	if err == nil {
		// Fsync the directory before relying on the file, because the rename that created it may not be durable yet.
		err = d.Log.FS.SyncDir(filepath.Dir(file))
	}
	if err == nil {
		decoder := json.NewDecoder(bytes.NewReader(data))
		decoder.DisallowUnknownFields()
		if err = decoder.Decode(into); err == nil && decoder.More() {
			err = errors.New("the metadata file has unexpected data after the JSON value")
		}
	}
	return err
}

// readManual reads cluster.meta, the old metadata file of a cluster with manual failover.
func (d *Directory) readManual() (*clusterMetadata, error) {
	var meta struct {
		Version int                `json:"version"`
		Brokers []replica.BrokerID `json:"brokers"`
		Topics  map[string]struct {
			Router      string `json:"router"`
			Replication int    `json:"replication_factor"`
			Partitions  []struct {
				Version  int64              `json:"version"`
				Leader   replica.BrokerID   `json:"leader"`
				Epoch    int32              `json:"epoch"`
				Replicas []replica.BrokerID `json:"replicas"`
				Active   []replica.BrokerID `json:"active"`
			} `json:"partitions"`
		} `json:"topics"`
	}
	file := filepath.Join(d.Path, manualFile)
	err := d.readJSON(file, &meta)
	if err == nil && (meta.Version != 1 || meta.Topics == nil) {
		err = fmt.Errorf("the metadata file has unsupported version %d (want 1), or the topics field is missing", meta.Version)
	}
	if err != nil {
		return nil, &Error{File: file, Err: err}
	}
	out := &clusterMetadata{brokers: meta.Brokers}
	if len(out.brokers) == 0 {
		out.brokers = d.Brokers
	}
	for _, name := range slices.Sorted(maps.Keys(meta.Topics)) {
		t := meta.Topics[name]
		next := topicMetadata{name: name, partitioner: t.Router, replication: t.Replication}
		for _, a := range t.Partitions {
			next.assignments = append(next.assignments, replica.Assignment{
				Version: a.Version, Leader: a.Leader, LeaderEpoch: a.Epoch, Replicas: a.Replicas, ISR: a.Active,
			})
		}
		out.topics = append(out.topics, next)
	}
	return out, d.validate(file, out)
}

// readFirstAlive reads topics.meta, the old metadata file of a cluster in which each partition's first live replica is
// its leader.
func (d *Directory) readFirstAlive() (*clusterMetadata, error) {
	var known struct {
		Version int `json:"version"`
		Topics  []struct {
			Name        string `json:"name"`
			Partitions  int    `json:"partitions"`
			Replication int    `json:"replication"`
			Router      string `json:"router"`
			Only        []int  `json:"only"`
		} `json:"topics"`
	}
	file := filepath.Join(d.Path, firstAliveFile)
	err := d.readJSON(file, &known)
	if err == nil && known.Version != 1 {
		err = fmt.Errorf("the metadata file has unsupported version %d (want 1)", known.Version)
	}
	if err != nil {
		return nil, &Error{File: file, Err: err}
	}
	out := &clusterMetadata{brokers: d.Brokers, derivedPlacement: true}
	for _, t := range known.Topics {
		if t.Partitions < 1 || t.Partitions > topic.MaxPartitions || t.Replication < 1 {
			return nil, &Error{File: file, Err: fmt.Errorf("topic %q: partition count %d or replication factor %d is out of range",
				t.Name, t.Partitions, t.Replication)}
		}
		next := topicMetadata{name: t.Name, partitioner: t.Router, replication: min(t.Replication, len(d.Brokers))}
		for p := range t.Partitions {
			replicas := controller.AssignReplicas(t.Name, p, t.Replication, d.Brokers)
			next.assignments = append(next.assignments, initialAssignment(replicas))
		}
		out.topics = append(out.topics, next)
	}
	slices.SortFunc(out.topics, func(a, b topicMetadata) int { return strings.Compare(a.name, b.name) })
	return out, d.validate(file, out)
}

// initialAssignment returns a partition's first assignment. A sole replica is the leader; otherwise the controller
// elects one later.
func initialAssignment(replicas []replica.BrokerID) replica.Assignment {
	a := replica.Assignment{Version: 1, Replicas: replicas, ISR: slices.Sorted(slices.Values(replicas))}
	if len(replicas) == 1 {
		a.Leader = replicas[0]
	}
	return a
}

// readEmbedded reads the topic.meta files of a directory that Logbook wrote as an embedded library. A topic with no
// topic.meta and no records was never fully created, so it is skipped.
func (d *Directory) readEmbedded() (*clusterMetadata, error) {
	out := &clusterMetadata{brokers: d.Brokers, hasOffsetsLog: true}
	root := filepath.Join(d.Path, topicsDir)
	names, err := d.Log.FS.ReadDir(root)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, &Error{File: root, Err: err}
	}
	for _, name := range names {
		var t struct {
			Version    int    `json:"version"`
			Name       string `json:"name"`
			Partitions int    `json:"partition_count"`
			Router     string `json:"router"`
		}
		file := filepath.Join(root, name, topicFile)
		err := d.readJSON(file, &t)
		switch {
		case errors.Is(err, syscall.ENOTDIR): // a stray file, such as .DS_Store
			continue
		case errors.Is(err, fs.ErrNotExist):
			// A topic with records must have a topic.meta file. The exception is __groups, which the migration itself creates.
			if log := d.findNonEmptyLog(name); log != "" && name != groupsTopic {
				return nil, &Error{File: file, Err: fmt.Errorf("the topic's metadata file is missing, but %s holds records; restore it from a backup", log)}
			}
			continue
		case err != nil:
		case t.Version != 1 || t.Name != name || t.Partitions < 1 || t.Partitions > topic.MaxPartitions:
			err = fmt.Errorf("invalid topic metadata: name %q (want %q), version %d (want 1), %d partitions (want 1 to %d)",
				t.Name, name, t.Version, t.Partitions, topic.MaxPartitions)
		case topic.Reserved(name):
			err = errors.New("the topic name is reserved in this release; before upgrading, use the old release to copy the topic to another name")
		}
		if err != nil {
			return nil, &Error{File: file, Err: err}
		}
		next := topicMetadata{name: name, partitioner: t.Router, replication: 1}
		for range t.Partitions {
			next.assignments = append(next.assignments, initialAssignment([]replica.BrokerID{d.ID}))
		}
		out.topics = append(out.topics, next)
	}
	out.topics = append(out.topics, topicMetadata{
		name: groupsTopic, partitioner: topic.Murmur2.Name(), replication: 1, assignments: []replica.Assignment{initialAssignment([]replica.BrokerID{d.ID})},
	})
	return out, d.validate(root, out)
}

// findNonEmptyLog returns the name of the topic's first partition directory that has records, or "".
func (d *Directory) findNonEmptyLog(name string) string {
	root := filepath.Join(d.Path, topicsDir, name)
	logs, _ := d.Log.FS.ReadDir(root) // an unreadable directory counts as empty
	for _, log := range logs {
		if commitlog.HoldsRecords(d.Log.FS, filepath.Join(root, log)) {
			return log
		}
	}
	return ""
}

// validate checks that the metadata is consistent before anything is written.
func (d *Directory) validate(file string, s *clusterMetadata) error {
	if _, err := new(metadata.Image).Apply(s.records()...); err != nil {
		return &Error{File: file, Err: err}
	}
	return nil
}

// hasOldFileFormats reports whether the high watermark file or the index files are in their old formats. On a broker
// with no metadata file, this is the only sign that the directory needs migration.
func (d *Directory) hasOldFileFormats() bool {
	fsys := d.Log.FS
	if data, err := vfs.ReadFile(fsys, filepath.Join(d.Path, highWatermarksFile), maxFileBytes); err == nil {
		return json.Valid(data) // the old format is plain JSON, while newer formats add a checksum line
	}
	topics, _ := fsys.ReadDir(filepath.Join(d.Path, topicsDir))
	for _, name := range topics {
		partitions, _ := fsys.ReadDir(filepath.Join(d.Path, topicsDir, name))
		for _, partition := range partitions {
			dir := filepath.Join(d.Path, topicsDir, name, partition)
			files, _ := fsys.ReadDir(dir)
			for _, file := range files {
				if strings.HasSuffix(file, ".index") && isOldIndex(fsys, filepath.Join(dir, file)) {
					return true
				}
			}
		}
	}
	return false
}

// isOldIndex reports whether an index file has a version 1 header.
func isOldIndex(fsys vfs.FS, file string) bool {
	f, err := fsys.OpenRead(file)
	if err != nil {
		return false
	}
	defer f.Close()
	var header [8]byte
	_, err = f.ReadAt(header[:], 0)
	return err == nil && binary.BigEndian.Uint32(header[4:]) == 1
}
