package kafkadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"logbook/engine/node"
	"logbook/engine/vfs"
)

// FS is the file system of a broker that serves a Kafka directory. Segments and log start offsets go to Kafka's files.
// Other per-partition files are kept in memory. Everything else, including Logbook's __groups topic, goes to the
// broker's data directory.
type FS struct {
	logs        string // Kafka's directory
	topics      string // the topics directory in Logbook's data directory
	mem         *vfs.Mem
	starts      *offsetCheckpoint
	checkpoints []*offsetCheckpoint // all of Kafka's, including starts

	WriteBack *WriteBack // writes changes back to Kafka's internal topics; nil unless the FS was created by TakeOver
}

// NewFS returns an FS that keeps segments in kafkaLogDir and Logbook's own state in dataDir.
func NewFS(kafkaLogDir, dataDir string) *FS {
	f := &FS{logs: kafkaLogDir, topics: filepath.Join(dataDir, node.TopicsDir), mem: vfs.NewMem()}
	for _, name := range []string{startOffsetsFile, recoveryPointsFile, "replication-offset-checkpoint", "cleaner-offset-checkpoint"} {
		f.checkpoints = append(f.checkpoints, &offsetCheckpoint{file: filepath.Join(kafkaLogDir, name)})
	}
	f.starts = f.checkpoints[0]
	return f
}

// groupsTopic is Logbook's internal topic, which is stored outside Kafka's directory.
const groupsTopic = "__groups"

var _ vfs.FS = (*FS)(nil)

var segment = regexp.MustCompile(`^\d{20}\.log`)

// partitionPath is a Logbook file path, split into topic, partition and file name so that it can be mapped to Kafka's
// directory layout.
type partitionPath struct {
	topic     string
	partition int    // -1 for the topic directory itself
	file      string // empty for the partition directory itself
}

// parsePath parses name and reports whether it belongs to a topic in Kafka's directory.
func (f *FS) parsePath(name string) (p partitionPath, ok bool) {
	rel, err := filepath.Rel(f.topics, name)
	if err != nil || rel == "." || strings.HasPrefix(rel, "..") {
		return p, false
	}
	parts := strings.Split(rel, string(filepath.Separator))
	if parts[0] == groupsTopic {
		return p, false
	}
	p = partitionPath{topic: parts[0], partition: -1}
	if len(parts) > 1 {
		if n, err := fmt.Sscanf(parts[1], "partition-%d", &p.partition); n != 1 || err != nil {
			return p, false
		}
	}
	if len(parts) > 2 {
		p.file = filepath.Join(parts[2:]...)
	}
	return p, true
}

// kafkaDir returns the path of a partition in Kafka's directory.
func (f *FS) kafkaDir(p partitionPath) string {
	return filepath.Join(f.logs, fmt.Sprintf("%s-%d", p.topic, p.partition))
}

// resolve returns the backing file system and path for name.
func (f *FS) resolve(name string) (vfs.FS, string) {
	p, ok := f.parsePath(name)
	switch {
	case !ok:
		return vfs.OS, name
	case segment.MatchString(p.file):
		return vfs.OS, filepath.Join(f.kafkaDir(p), p.file)
	}
	return f.mem, name
}

// Create implements vfs.FS.
func (f *FS) Create(name string) (vfs.File, error) {
	at, path := f.resolve(name)
	return at.Create(path)
}

// Open implements vfs.FS.
func (f *FS) Open(name string) (vfs.File, error) {
	at, path := f.resolve(name)
	return at.Open(path)
}

// OpenRead implements vfs.FS.
func (f *FS) OpenRead(name string) (vfs.File, error) {
	at, path := f.resolve(name)
	return at.OpenRead(path)
}

// Lock implements vfs.FS.
func (f *FS) Lock(name string) (io.Closer, error) {
	at, path := f.resolve(name)
	return at.Lock(path)
}

// Rename implements vfs.FS.
func (f *FS) Rename(from, to string) error {
	a, source := f.resolve(from)
	b, target := f.resolve(to)
	if a != b {
		return fmt.Errorf("kafkadir: cannot rename %s to %s across file systems", from, to)
	}
	p, ok := f.parsePath(to)
	// The rename replaces a segment, so delete Kafka's indexes of the old one.
	if ok && segment.MatchString(p.file) {
		if err := removeIndexes(target); err != nil {
			return err
		}
	}
	if err := a.Rename(source, target); err != nil || !ok || p.file != checkpointFile {
		return err
	}
	data, err := vfs.ReadFile(f.mem, target, maxCheckpoint)
	if err != nil {
		return err
	}
	return f.starts.updateFromCheckpoint(p.topic, p.partition, data)
}

// removeIndexes removes Kafka's indexes and producer snapshot for a segment. Kafka rebuilds them.
func removeIndexes(path string) error {
	name, ok := strings.CutSuffix(path, ".log")
	if !ok {
		return nil
	}
	for _, suffix := range []string{".index", ".timeindex", ".txnindex", ".snapshot"} {
		if err := os.Remove(name + suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// removeSnapshots removes Kafka's producer snapshots below a partition's first segment, or all of them. Kafka would
// load such a snapshot, and a transaction that is open in it would never end, because its marker has been deleted.
func removeSnapshots(dir string, all bool) error {
	entries, err := os.ReadDir(dir) // sorted by offset, with a segment before the snapshot of the same offset
	if err != nil {
		return err
	}
	for _, e := range entries {
		switch filepath.Ext(e.Name()) {
		case ".log":
			if !all {
				return nil
			}
		case ".snapshot":
			if err := os.Remove(filepath.Join(dir, e.Name())); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	return nil
}

// MkdirAll implements vfs.FS.
func (f *FS) MkdirAll(dir string) error {
	p, ok := f.parsePath(dir)
	if !ok {
		return vfs.OS.MkdirAll(dir)
	}
	if p.partition >= 0 {
		if err := vfs.OS.MkdirAll(f.kafkaDir(p)); err != nil {
			return err
		}
	}
	return f.mem.MkdirAll(dir)
}

// SyncDir implements vfs.FS.
func (f *FS) SyncDir(dir string) error {
	switch p, ok := f.parsePath(dir); {
	case !ok:
		return vfs.OS.SyncDir(dir)
	case p.partition >= 0:
		return vfs.OS.SyncDir(f.kafkaDir(p))
	}
	return vfs.OS.SyncDir(f.logs)
}

// ReadDir implements vfs.FS.
func (f *FS) ReadDir(dir string) ([]string, error) {
	p, ok := f.parsePath(dir)
	switch {
	case filepath.Clean(dir) == filepath.Clean(f.topics):
		return f.readTopics()
	case !ok:
		return vfs.OS.ReadDir(dir)
	case p.partition < 0:
		return f.readPartitions(p.topic)
	}
	names, err := vfs.OS.ReadDir(f.kafkaDir(p))
	if err != nil {
		return nil, err
	}
	names = slices.DeleteFunc(names, func(n string) bool { return !segment.MatchString(n) })
	made, err := f.mem.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	names = append(names, made...)
	slices.Sort(names)
	return names, nil
}

func (f *FS) readTopics() ([]string, error) {
	// List Logbook's own topics first (only __groups), and then add the topics in Kafka's directory.
	names, err := vfs.OS.ReadDir(f.topics)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	entries, err := os.ReadDir(f.logs)
	for _, e := range entries {
		if m := partitionDir.FindStringSubmatch(e.Name()); m != nil && !isKafkaInternal(m[1]) {
			names = append(names, m[1])
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

func (f *FS) readPartitions(name string) (names []string, err error) {
	entries, err := os.ReadDir(f.logs)
	for _, e := range entries {
		if m := partitionDir.FindStringSubmatch(e.Name()); m != nil && m[1] == name {
			names = append(names, fmt.Sprintf("partition-%06s", m[2]))
		}
	}
	if err == nil && len(names) == 0 {
		if _, err := f.mem.ReadDir(filepath.Join(f.topics, name)); err != nil {
			return nil, err
		}
	}
	slices.Sort(names)
	return names, err
}

// Remove implements vfs.FS. Removing a segment or partition also removes Kafka's auxiliary files for it.
func (f *FS) Remove(name string) error {
	p, ok := f.parsePath(name)
	switch {
	case !ok:
		return vfs.OS.Remove(name)
	case p.partition < 0:
		return f.mem.Remove(name)
	case segment.MatchString(p.file):
		path := filepath.Join(f.kafkaDir(p), p.file)
		if err := removeIndexes(path); err != nil {
			return err
		}
		if err := vfs.OS.Remove(path); err != nil {
			return err
		}
		return removeSnapshots(f.kafkaDir(p), false)
	case p.file != "":
		return f.mem.Remove(name)
	}
	rest, err := os.ReadDir(f.kafkaDir(p))
	for _, e := range rest {
		if err == nil && !segment.MatchString(e.Name()) {
			err = os.Remove(filepath.Join(f.kafkaDir(p), e.Name()))
		}
	}
	if err == nil {
		err = vfs.OS.Remove(f.kafkaDir(p))
	}
	for _, c := range f.checkpoints { // their offsets would be applied to a recreated topic
		if err == nil {
			err = c.set(p.topic, p.partition, 0)
		}
	}
	if err == nil {
		err = f.mem.Remove(name)
	}
	return err
}
