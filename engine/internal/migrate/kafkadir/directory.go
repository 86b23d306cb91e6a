package kafkadir

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"logbook/engine/commitlog"
	"logbook/engine/topic"
)

// MetadataTopic is the name of Kafka's KRaft metadata log.
const MetadataTopic = "__cluster_metadata"

// Directory describes a Kafka data directory.
type Directory struct {
	Path    string
	Cluster string // the cluster's id
	Node    int    // node.id, or -1 if absent
	Topics  []Topic
	// Unknown lists, by topic, the settings that Logbook does not support, as NAME=VALUE.
	Unknown map[string][]string
	// Retention is for the caller to set before TakeOver.
	Retention InheritedRetention

	id    topic.ID // the directory.id UUID from meta.properties, or zero if absent; it has the same format as a topic ID
	kraft *kraftMetadata
}

// isKafkaInternal reports whether name is one of Kafka's internal topics.
func isKafkaInternal(name string) bool { return topic.Reserved(name) && name != groupsTopic }

// Topic is a topic with partitions in the directory.
type Topic struct {
	Name       string
	ID         topic.ID // zero if unknown
	Settings   topic.Settings
	Partitions []Partition // the partitions in this directory, sorted by ID
	// Decided is the partition count in the KRaft metadata log, or 0 if unknown. This directory may hold fewer.
	Decided int
}

// Missing returns the ID of the first partition that is not in the directory, or -1 if all are present.
func (t Topic) Missing() int {
	for i, p := range t.Partitions {
		if p.ID != i {
			return i
		}
	}
	if n := len(t.Partitions); n < t.Decided {
		return n
	}
	return -1
}

// Partition is a partition's directory.
type Partition struct {
	ID    int
	Dir   string
	Start int64 // checkpointed log start offset, or 0 if the log starts with its first segment
	// Synced is the offset below which all records were fsynced, which Kafka calls the recovery point. A log that ends
	// before this offset has lost data.
	Synced int64
}

// Open opens the partition's log for reading.
//
// Errors: *LayoutError, any error from commitlog.OpenReadOnly.
func (p Partition) Open() (*commitlog.ReadOnly, error) {
	if err := p.checkMessageFormat(); err != nil {
		return nil, err
	}
	r, err := commitlog.OpenReadOnly(nil, p.Dir, p.Synced)
	return r, p.explainCorruption(err)
}

// explainCorruption makes a *commitlog.CorruptionError name the segment by its path in Kafka's
// directory, and gives it a remedy that works there: logbook repair refuses Kafka's partitions.
func (p Partition) explainCorruption(err error) error {
	corrupt, ok := errors.AsType[*commitlog.CorruptionError](err)
	if !ok || !segment.MatchString(filepath.Base(corrupt.File)) {
		return err
	}

	corrupt.File = filepath.Join(p.Dir, filepath.Base(corrupt.File))
	if corrupt.Position >= 0 {
		corrupt.Remedy = "nothing was changed; use a complete replica or copy of the partition, " +
			"or give up the damaged records: with Kafka stopped, copy the partition's .log files " +
			"into a new directory named salvage, run `logbook repair salvage --apply`, " +
			"and replace the partition's .log, .index and .timeindex files with the repaired .log files"
	}
	return err
}

// checkMessageFormat rejects segments that start with message format v0 or v1, which recovery would mistake for a torn
// write.
func (p Partition) checkMessageFormat() error {
	entries, err := os.ReadDir(p.Dir)
	if err != nil {
		return &LayoutError{Path: p.Dir, Reason: err.Error()}
	}
	for _, e := range entries {
		if !segment.MatchString(e.Name()) || !strings.HasSuffix(e.Name(), ".log") {
			continue
		}
		name := filepath.Join(p.Dir, e.Name())
		magic, err := readMagic(name)
		if err != nil {
			return &LayoutError{Path: name, Reason: err.Error()}
		}
		if magic == 0 || magic == 1 {
			return &LayoutError{
				Path:   name,
				Reason: fmt.Sprintf("unsupported message format %d, from Kafka before 0.11; start Kafka and run: logbook copy kafka://HOST:PORT TO", magic),
			}
		}
	}
	return nil
}

// readMagic returns the magic byte of a segment's first batch, or -1 if the segment is empty.
func readMagic(name string) (int, error) {
	f, err := os.Open(name)
	if err != nil {
		return -1, err
	}
	defer f.Close()
	var head [17]byte // offset, size, leader epoch or checksum, magic
	_, err = io.ReadFull(f, head[:])
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || err == nil && binary.BigEndian.Uint32(head[8:]) == 0 {
		return -1, nil // empty, or preallocated with zeros
	}
	return int(head[16]), err
}

// LayoutError reports that a path is not a valid Kafka data directory or file.
type LayoutError struct{ Path, Reason string }

func (e *LayoutError) Error() string {
	return fmt.Sprintf("kafkadir: %s: %s", e.Path, e.Reason)
}

var partitionDir = regexp.MustCompile(`^(.+)-(\d{1,9})$`)

// Is reports whether dir looks like a Kafka data directory.
func Is(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "meta.properties"))
	return err == nil
}

// Read loads a directory's topic metadata without reading the partitions' logs.
//
// Errors: *LayoutError, *commitlog.CorruptionError if the metadata log is corrupt.
func Read(dir string) (*Directory, error) { return ReadAll(dir) }

// ReadAll loads the topic metadata from all data directories (log.dirs) of one Kafka broker.
//
// Errors: any error from Read; a *LayoutError if the directories belong to different brokers.
func ReadAll(dir string, more ...string) (*Directory, error) {
	d, err := readMeta(dir)
	if err != nil {
		return nil, err
	}
	found := map[string]*Topic{}
	if err := d.findPartitions(found); err != nil {
		return nil, err
	}
	for _, dir := range more {
		other, err := readMeta(dir)
		if err == nil && (other.Cluster != d.Cluster || other.Node != d.Node) {
			err = &LayoutError{
				Path: dir,
				Reason: fmt.Sprintf("the directory belongs to broker %d in cluster %q, but %s belongs to broker %d in cluster %q",
					other.Node, other.Cluster, d.Path, d.Node, d.Cluster),
			}
		}
		if err == nil {
			err = other.findPartitions(found)
		}
		if err != nil {
			return nil, err
		}
		if !d.kraft.hasLog {
			d.kraft = other.kraft
		}
	}
	for name, t := range found {
		slices.SortFunc(t.Partitions, func(a, b Partition) int { return a.ID - b.ID })
		if s := d.kraft.byName(name); s != nil {
			if t.ID == (topic.ID{}) {
				t.ID = s.id
			}
			t.Decided = len(s.epochs)
			t.Settings = topic.Settings{}
			for key, value := range s.settings {
				if read := ReadSetting(key, value); (topic.Settings{key: read}).Check() == nil {
					t.Settings[key] = read
				} else {
					d.Unknown[name] = append(d.Unknown[name], key+"="+value)
				}
			}
			slices.Sort(d.Unknown[name])
		}
		d.Topics = append(d.Topics, *t)
	}
	slices.SortFunc(d.Topics, func(a, b Topic) int { return strings.Compare(a.Name, b.Name) })
	return d, nil
}

// readMeta reads a directory's meta.properties and metadata log.
func readMeta(dir string) (*Directory, error) {
	meta, err := Properties(filepath.Join(dir, "meta.properties"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &LayoutError{Path: dir, Reason: "no meta.properties found; give a directory from log.dirs in Kafka's server.properties"}
	}
	if err != nil {
		return nil, &LayoutError{Path: dir, Reason: err.Error()}
	}
	d := &Directory{Path: dir, Cluster: meta["cluster.id"], Node: -1, Unknown: map[string][]string{}}
	if id, ok := meta["node.id"]; ok {
		if d.Node, err = strconv.Atoi(id); err != nil || d.Node < 0 {
			return nil, &LayoutError{Path: dir, Reason: fmt.Sprintf("invalid node.id=%s in meta.properties", id)}
		}
	}
	if id, ok := meta["directory.id"]; ok {
		if d.id, err = topic.ParseID(id); err != nil {
			return nil, &LayoutError{Path: dir, Reason: fmt.Sprintf("invalid directory.id=%s in meta.properties: %v", id, err)}
		}
	}
	if d.kraft, err = readMetadata(filepath.Join(dir, MetadataTopic+"-0")); err != nil {
		return nil, err
	}
	return d, nil
}

// findPartitions scans for partition directories and adds each to its topic in the map.
func (d *Directory) findPartitions(found map[string]*Topic) error {
	dir := d.Path
	starts, err := readOffsetCheckpoint(filepath.Join(dir, startOffsetsFile))
	if err != nil {
		return err
	}
	synced, err := readOffsetCheckpoint(filepath.Join(dir, recoveryPointsFile))
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return &LayoutError{Path: dir, Reason: err.Error()}
	}
	for _, e := range entries {
		m := partitionDir.FindStringSubmatch(e.Name())
		if m == nil || m[1] == MetadataTopic {
			continue // skip the metadata log and names that are not TOPIC-PARTITION, such as *-delete
		}
		if info, err := os.Stat(filepath.Join(dir, e.Name())); err != nil || !info.IsDir() { // os.Stat follows symlinks, so a link to a directory counts too
			continue
		}
		id, _ := strconv.Atoi(m[2])
		t := found[m[1]]
		if t == nil {
			t = &Topic{Name: m[1]}
			found[m[1]] = t
		}
		p := Partition{ID: id, Dir: filepath.Join(dir, e.Name()), Start: starts[e.Name()], Synced: synced[e.Name()]}
		if i := slices.IndexFunc(t.Partitions, func(other Partition) bool { return other.ID == id }); i >= 0 {
			return &LayoutError{Path: p.Dir, Reason: "duplicate partition directory: the same partition is in " + t.Partitions[i].Dir}
		}
		if t.ID, err = readTopicID(p.Dir, t.ID); err != nil {
			return err
		}
		t.Partitions = append(t.Partitions, p)
	}
	return nil
}

// readTopicID reads the topic ID from partition.metadata and checks it against expectedID, which comes from the
// topic's other partitions.
func readTopicID(dir string, expectedID topic.ID) (topic.ID, error) {
	file := filepath.Join(dir, "partition.metadata")
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return expectedID, nil
	}
	if err != nil {
		return expectedID, &LayoutError{Path: file, Reason: err.Error()}
	}
	for line := range strings.Lines(string(data)) {
		value, ok := strings.CutPrefix(strings.TrimSpace(line), "topic_id:")
		if !ok {
			continue
		}
		// Convert the topic ID to unpadded URL-safe base64, because some tools write it in standard base64.
		value = strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(strings.TrimSpace(value))
		id, err := topic.ParseID(value)
		if err != nil {
			return expectedID, &LayoutError{Path: file, Reason: err.Error()}
		}
		if expectedID != (topic.ID{}) && id != expectedID {
			return expectedID, &LayoutError{Path: file, Reason: fmt.Sprintf("topic ID %s differs from the ID %s in another partition of the same topic", id, expectedID)}
		}
		return id, nil
	}
	return expectedID, nil
}

// readOffsetCheckpoint reads a checkpoint file: a version, a count, and that many "TOPIC PARTITION OFFSET" lines.
func readOffsetCheckpoint(file string) (map[string]int64, error) {
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(bytes.TrimSpace(data)) == 0 {
		return nil, nil
	}
	if err != nil {
		return nil, &LayoutError{Path: file, Reason: err.Error()}
	}
	out := map[string]int64{}
	lines := strings.Split(strings.TrimSpace(string(data)), "\n")
	for i, line := range lines {
		words := strings.Fields(line)
		if i < 2 { // the first two lines hold the format version and the number of entries
			continue
		}
		offset := int64(-1)
		if len(words) == 3 {
			offset, err = strconv.ParseInt(words[2], 10, 64)
		}
		if err != nil || offset < 0 {
			return nil, &LayoutError{Path: file, Reason: fmt.Sprintf("line %d: expected a topic, a partition and an offset, got %q", i+1, line)}
		}
		out[words[0]+"-"+words[1]] = offset
	}
	return out, nil
}
