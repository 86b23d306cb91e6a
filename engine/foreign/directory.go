package foreign

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"logbook/engine/consumer"
	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/internal/migrate/kafkalite"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

// Kind identifies the system that wrote a directory.
type Kind string

// The systems whose data directories can be read. PyStream and kafka-lite are small Kafka-like projects.
const (
	PyStream  Kind = "pystream"
	KafkaLite Kind = "kafka-lite"
	Kafka     Kind = "kafka" // Apache Kafka
)

// Directory is a read-only view of another system's data directory. It is safe for concurrent use.
type Directory struct {
	kind      Kind
	dir       string
	topics    map[string]*foreignTopic
	groups    map[string]map[stream.Partition]int64
	kafka     *kafkadir.Directory // nil for the other kinds
	groupsErr error               // non-nil if another broker has some of the committed offsets
	// shares returns the start offsets of Kafka's share groups.
	shares func() (map[string]map[stream.Partition]int64, error)
}

// partitionLog reads one partition's log, regardless of which system wrote it.
type partitionLog interface {
	// bounds returns the log start and end offsets.
	bounds() (start, end int64)
	// read returns records starting at offset, at least one if available, and the next offset to read.
	read(offset int64, maxBytes int) (records []record.Record, next int64, err error)
	offsetAt(time.Time) (int64, error)
	tornTail() *Tail
	close() error
}

type foreignTopic struct {
	stream.Topic
	logs    []partitionLog // by partition
	missing error          // non-nil if one of the topic's partitions is missing or unreadable
}

// Options configure Open.
type Options struct {
	// Offsets is an optional directory of committed offsets, stored as CONSUMER/TOPIC/partition-NNNNNN.offset.
	Offsets string
}

// Tail describes a torn write: the bytes after a log's last complete record.
type Tail struct {
	Partition stream.Partition
	File      string
	Position  int64
	Bytes     int64
}

// Open scans a data directory and validates the records in it.
//
// Errors: *LayoutError, *DamagedError.
func Open(kind Kind, dir string, opt Options) (*Directory, error) {
	d := &Directory{kind: kind, dir: dir, topics: map[string]*foreignTopic{}, groups: map[string]map[stream.Partition]int64{}}
	var err error
	switch kind {
	case PyStream:
		if _, e := os.Stat(filepath.Join(dir, "cluster.meta")); e == nil {
			err = d.openCluster()
		} else {
			err = d.openTopics()
		}
	case KafkaLite:
		err = d.openSegments()
	case Kafka:
		err = d.openKafka()
	default:
		return nil, fmt.Errorf("foreign: unknown data directory layout %q; use %s, %s or %s", kind, PyStream, KafkaLite, Kafka)
	}
	if err == nil && len(d.topics) == 0 {
		err = &LayoutError{Path: dir, Reason: "no topics found" + suggestDirectory(dir)}
	}
	if err == nil && opt.Offsets != "" {
		err = d.openOffsets(opt.Offsets)
	}
	if err != nil {
		return nil, errors.Join(err, d.CheckComplete(nil), d.Close())
	}
	return d, nil
}

// CheckComplete returns a *LayoutError if a kafka-lite directory has files that look like segments
// of the given topics, but that are not read. No topics means all, which a Kafka directory can list
// only if it has the metadata log. Package mirror calls it.
func (d *Directory) CheckComplete(topics []string) error {
	if d.kafka != nil && !d.kafka.HasMetadata() && len(topics) == 0 {
		return &LayoutError{Path: d.dir, Reason: "there is no KRaft metadata log " +
			"(__cluster_metadata-0), so other brokers or directories may have more topics and partitions; " +
			"add the directory that has it, after a comma, or start the Kafka cluster and run " +
			"`logbook copy kafka://HOST:PORT TO`, or name the topics that are whole here with --topic"}
	}
	if d.kind != KafkaLite {
		return nil
	}
	paths := kafkalite.UnreadSegments(d.dir, topics)
	if len(paths) == 0 {
		return nil
	}

	const reason = "these files look like segments, but cannot be read where and as they are:\n  %s\n" +
		"decompress them and restore their names, as in events/0/00000000000000000000.log; " +
		"move those that hold no missing records out of the directory"
	return &LayoutError{Path: d.dir, Reason: fmt.Sprintf(reason, strings.Join(paths, "\n  "))}
}

// Close closes the files.
func (d *Directory) Close() error {
	var errs []error
	for _, t := range d.topics {
		for _, l := range t.logs {
			if l != nil {
				errs = append(errs, l.close())
			}
		}
	}
	return errors.Join(errs...)
}

// Tails returns the torn writes at the ends of the logs. Readers skip them.
func (d *Directory) Tails() []Tail {
	var out []Tail
	for _, name := range slices.Sorted(maps.Keys(d.topics)) {
		for id, l := range d.topics[name].logs {
			if t := l.tornTail(); t != nil {
				out = append(out, Tail{Partition: stream.Partition{Topic: name, ID: id}, File: t.File, Position: t.Position, Bytes: t.Bytes})
			}
		}
	}
	return out
}

// addTopic registers a topic. Its partition IDs must be contiguous from 0.
func (d *Directory) addTopic(name, path, partitioner string, logs map[int]*log) error {
	if err := topic.CheckName("topic", name); err != nil {
		return &LayoutError{Path: path, Reason: err.Error()}
	}
	t := &foreignTopic{Name: name, Partitions: len(logs), Replication: 1, Partitioner: partitioner, logs: make([]partitionLog, len(logs))}
	// Register the topic first, so that Directory.Close can close its log files if the validation below fails.
	d.topics[name] = t
	for id, l := range logs {
		if id < len(logs) {
			t.logs[id] = l
		}
	}
	for id := range t.logs {
		if t.logs[id] == nil {
			return &LayoutError{
				Path:   path,
				Reason: fmt.Sprintf("partition %d is missing, although partition %d exists", id, slices.Max(slices.Collect(maps.Keys(logs)))),
			}
		}
	}
	return nil
}

var partitionDir = regexp.MustCompile(`^partition-(\d{6,9})$`)

// openTopics opens a single-broker PyStream data directory. Each topic has a topic.meta file, and each partition a
// log.bin file.
func (d *Directory) openTopics() error {
	directories, err := subdirectories(d.dir)
	if err != nil {
		return err
	}
	for _, e := range directories {
		path := filepath.Join(d.dir, e.Name())
		meta, err := readMeta(filepath.Join(path, "topic.meta"))
		if errors.Is(err, fs.ErrNotExist) {
			if parts, _ := fs.Glob(os.DirFS(path), "partition-*/log.bin"); len(parts) > 0 {
				return &LayoutError{Path: path, Reason: "found partitions but no topic.meta; restore it from a backup"}
			}
			if brokerDir.MatchString(e.Name()) {
				reason := "found broker directories but no cluster.meta; " + emptyMetaAdvice
				return &LayoutError{Path: d.dir, Reason: reason}
			}
			continue // not a topic directory
		}
		if err != nil {
			return err
		}
		if meta.Name != e.Name() {
			return &LayoutError{Path: filepath.Join(path, "topic.meta"), Reason: fmt.Sprintf("the file names topic %q, which does not match its directory", meta.Name)}
		}
		logs, err := openPartitions(path)
		if err == nil && len(logs) != meta.Partitions {
			err = &LayoutError{Path: path, Reason: fmt.Sprintf("topic.meta says %d partitions, but %d were found", meta.Partitions, len(logs))}
		}
		if err == nil {
			err = d.addTopic(e.Name(), path, "sha256", logs)
		}
		if err != nil {
			closeAll(logs)
			return err
		}
	}
	return nil
}

func closeAll(logs map[int]*log) {
	for _, l := range logs {
		_ = l.close() // the files are read-only, so a failed close loses nothing
	}
}

type topicMeta struct {
	Name       string
	Partitions int
}

// readMeta reads a topic's name and partition count from its topic.meta file.
func readMeta(file string) (topicMeta, error) {
	data, err := readMetadataFile(file)
	if err != nil {
		return topicMeta{}, err
	}
	var raw struct {
		Version    *int    `json:"version"`
		Name       *string `json:"name"`
		Partitions *int    `json:"partition_count"`
	}
	err = json.Unmarshal(data, &raw)
	switch {
	case err != nil:
	case raw.Version == nil || raw.Name == nil || raw.Partitions == nil:
		err = errors.New("a field is missing from the topic metadata; expected JSON like {\"version\":1,\"name\":\"events\",\"partition_count\":3}")
	case *raw.Version != 1:
		err = fmt.Errorf("the topic metadata has unsupported version %d; expected 1", *raw.Version)
	case topic.CheckCount(*raw.Name, *raw.Partitions) != nil:
		err = topic.CheckCount(*raw.Name, *raw.Partitions)
	}
	if err != nil {
		return topicMeta{}, &LayoutError{Path: file, Reason: err.Error()}
	}
	return topicMeta{*raw.Name, *raw.Partitions}, nil
}

// maxMetadataBytes limits the size of a metadata file.
const maxMetadataBytes = 1 << 20

func readMetadataFile(file string) ([]byte, error) {
	info, err := os.Stat(file)
	if err != nil {
		return nil, err
	}
	if info.Size() > maxMetadataBytes {
		return nil, &LayoutError{Path: file, Reason: fmt.Sprintf("metadata file is too large (%d bytes)", info.Size())}
	}
	data, err := os.ReadFile(file)
	return bytes.TrimPrefix(data, []byte("\ufeff")), err
}

// suggestDirectory returns a hint for the "no topics found" error, or "". It checks whether the user meant dir's
// parent or a subdirectory, or chose the wrong storage format.
func suggestDirectory(dir string) string {
	if whole, err := filepath.Abs(dir); err == nil {
		dir = whole
	}
	for kind, file := range map[Kind][]string{PyStream: {"topic.meta"}, KafkaLite: {"[0-9]*", strings.Repeat("[0-9]", 20) + ".log"}} {
		for _, topics := range []string{"*/", "", "*/*/"} {
			found, _ := fs.Glob(os.DirFS(dir), topics+strings.Join(file, "/"))
			if len(found) == 0 {
				continue
			}
			at := filepath.Dir(filepath.Join(dir, found[0]))
			for range file {
				at = filepath.Dir(at)
			}
			return fmt.Sprintf("; found %s topics in %s", kind, at)
		}
	}
	return ""
}

// openPartitions opens the log of each partition-NNNNNN in a directory.
func openPartitions(dir string) (map[int]*log, error) {
	entries, err := readDir(dir)
	if err != nil {
		return nil, err
	}
	out := map[int]*log{}
	for _, e := range entries {
		m := partitionDir.FindStringSubmatch(e.Name())
		if m == nil {
			continue
		}
		id, _ := strconv.Atoi(m[1]) // cannot fail, because the regexp matches at most nine digits
		if out[id], err = openLog(0, []string{filepath.Join(dir, e.Name(), "log.bin")}); err != nil {
			delete(out, id)
			return out, err
		}
	}
	return out, nil
}

// liteTopic is a topic in one of kafka-lite's layouts.
type liteTopic struct {
	name string
	flat bool // its first partition is orders-0 instead of orders/0
}

// openSegments opens a kafka-lite data directory, which has one directory of segment files per partition.
func (d *Directory) openSegments() error {
	found := map[string]map[int]*log{}
	bare := map[liteTopic]map[int]string{} // the numbered directories without a segment
	hasSegments := map[liteTopic]bool{}
	add := func(t liteTopic, number, path string) error {
		name := t.name
		id, _ := strconv.Atoi(number)
		segments, err := listSegments(path)
		if err != nil {
			return err
		}
		if len(segments) == 0 {
			if bare[t] == nil {
				bare[t] = map[int]string{}
			}
			bare[t][id] = path
			return nil
		}

		hasSegments[t] = true
		if found[name] == nil {
			found[name] = map[int]*log{}
		}
		if found[name][id] != nil {
			return &LayoutError{Path: path, Reason: fmt.Sprintf("there are two directories for partition %d of %q", id, name)}
		}
		l, err := openLog(1, segments)
		if err == nil {
			found[name][id] = l
		}
		return err
	}
	directories, err := subdirectories(d.dir)
	if err != nil {
		return err
	}
	for _, e := range directories {
		path := filepath.Join(d.dir, e.Name())
		if m := kafkalite.FlatDir.FindStringSubmatch(e.Name()); m != nil {
			if err := add(liteTopic{name: m[1], flat: true}, m[2], path); err != nil {
				return err
			}
		}
		inner, err := subdirectories(path)
		if err != nil {
			return err
		}
		for _, p := range inner {
			if m := kafkalite.PartitionDir.FindStringSubmatch(p.Name()); m != nil {
				if err := add(liteTopic{name: e.Name()}, m[1], filepath.Join(path, p.Name())); err != nil {
					return err
				}
			}
		}
	}
	for t, paths := range bare {
		maps.DeleteFunc(paths, func(_ int, path string) bool {
			// orders-2 is a topic if it has partitions itself.
			nested := liteTopic{name: filepath.Base(path)}
			return t.flat && (hasSegments[nested] || bare[nested][0] != "")
		})
		if paths[0] != "" && found[t.name] == nil && checkEmpty(paths[0]) == nil {
			found[t.name] = map[int]*log{} // a topic without records
		}
	}
	for name, logs := range found {
		// A topic's segments show its layout. If it has none, its first partition does.
		t := liteTopic{name: name}
		t.flat = !hasSegments[t] && (len(logs) > 0 || bare[t][0] == "")
		if err := addEmptyLogs(logs, bare[t]); err != nil {
			closeAll(logs)
			return err
		}
		if err := d.addTopic(name, d.dir, "fnv1a", logs); err != nil {
			return err
		}
	}
	return nil
}

// addEmptyLogs adds a topic's partitions that have no segment, since the number of partitions
// decides where a key goes. A directory after a gap in the numbers is not a partition.
func addEmptyLogs(logs map[int]*log, bare map[int]string) error {
	for id := 0; ; id++ {
		if logs[id] != nil {
			continue
		}
		path, ok := bare[id]
		if !ok {
			return nil
		}
		if err := checkEmpty(path); err != nil {
			return err
		}

		l, err := openLog(1, nil)
		if err != nil {
			return err
		}
		logs[id] = l
	}
}

// checkEmpty rejects a partition without segments that has other files, such as a renamed or
// compressed segment. It ignores hidden files, such as .DS_Store.
func checkEmpty(dir string) error {
	entries, err := readDir(dir)
	if err != nil {
		return err
	}

	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") {
			return &LayoutError{Path: dir, Reason: fmt.Sprintf("the partition has %s but no segment; "+
				"restore its .log files or, if %[1]s holds no records, move it elsewhere", e.Name())}
		}
	}
	return nil
}

// readDir lists dir, sorted by name.
func readDir(dir string) ([]os.DirEntry, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, &LayoutError{Path: dir, Reason: err.Error()}
	}
	return entries, nil
}

// subdirectories lists the directories in dir, sorted by name.
func subdirectories(dir string) ([]os.DirEntry, error) {
	entries, err := readDir(dir)
	return slices.DeleteFunc(entries, func(e os.DirEntry) bool {
		if e.Type()&fs.ModeSymlink == 0 {
			return !e.IsDir()
		}
		info, err := os.Stat(filepath.Join(dir, e.Name())) // os.Stat follows symlinks, so a link to a directory counts too
		return err != nil || !info.IsDir()
	}), err
}

func listSegments(dir string) ([]string, error) {
	entries, err := readDir(dir)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, e := range entries {
		if kafkalite.Segment.MatchString(e.Name()) {
			out = append(out, filepath.Join(dir, e.Name()))
		}
	}
	slices.Sort(out) // zero-padded names sort by offset
	return out, nil
}

// openOffsets reads the committed offsets stored under dir as CONSUMER/TOPIC/partition-NNNNNN.offset. It treats each
// consumer as a group.
func (d *Directory) openOffsets(dir string) (err error) {
	consumers, err := subdirectories(dir)
	if err != nil {
		return err
	}
	defer func() {
		if err == nil && len(d.groups) == 0 && len(consumers) > 0 {
			err = &LayoutError{Path: dir, Reason: "no committed offsets found; expected files like billing/events/partition-000000.offset"}
		}
	}()
	store := consumer.NewFileStore(nil, dir)
	for _, c := range consumers {
		topics, err := subdirectories(filepath.Join(dir, c.Name()))
		if err != nil {
			return err
		}
		for _, t := range topics {
			files, err := readDir(filepath.Join(dir, c.Name(), t.Name()))
			if err != nil {
				return err
			}
			for _, f := range files {
				number, ok := cutAffixes(f.Name(), "partition-", ".offset")
				id, err := strconv.Atoi(number)
				if !ok || err != nil {
					continue
				}
				key := consumer.OffsetKey{Consumer: c.Name(), Topic: t.Name(), Partition: id}
				offset, ok, err := store.Committed(key)
				if err != nil || !ok {
					return cmp.Or(err, error(&LayoutError{
						Path: filepath.Join(dir, c.Name(), t.Name(), f.Name()), Reason: "invalid offset file name; expected partition-NNNNNN.offset",
					}))
				}
				if d.groups[key.Consumer] == nil {
					d.groups[key.Consumer] = map[stream.Partition]int64{}
				}
				d.groups[key.Consumer][stream.Partition{Topic: key.Topic, ID: id}] = offset
			}
		}
	}
	return nil
}

func cutAffixes(s, before, after string) (string, bool) {
	if len(s) < len(before)+len(after) || s[:len(before)] != before || s[len(s)-len(after):] != after {
		return "", false
	}
	return s[len(before) : len(s)-len(after)], true
}
