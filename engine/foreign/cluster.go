package foreign

import (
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

	"logbook/engine/stream"
)

var brokerDir = regexp.MustCompile(`^broker-(\d{6,9})$`)

// emptyMetaAdvice is the remedy for a lost cluster.meta. One from a backup can name a former
// leader, whose log lacks the later records.
const emptyMetaAdvice = "create a cluster.meta that contains only {}, " +
	"so that the import compares the replicas"

// openCluster opens a multi-broker PyStream data directory, which holds a cluster.meta file and one subdirectory per
// broker. Each partition is read from its leader's log.
func (d *Directory) openCluster() error {
	directories, err := subdirectories(d.dir)
	if err != nil {
		return err
	}
	logs, topics := map[stream.Partition]map[int]string{}, map[string]bool{} // logs holds each partition's log file path by broker ID
	for _, e := range directories {
		m := brokerDir.FindStringSubmatch(e.Name())
		if m == nil {
			continue
		}
		broker, _ := strconv.Atoi(m[1])
		found, err := listTopicEntries(filepath.Join(d.dir, e.Name(), "topics"))
		if err != nil {
			return err
		}
		for _, path := range found {
			if m := partitionDir.FindStringSubmatch(filepath.Base(path)); m != nil {
				id, _ := strconv.Atoi(m[1])
				p := stream.Partition{Topic: filepath.Base(filepath.Dir(path)), ID: id}
				if logs[p] == nil {
					logs[p] = map[int]string{}
				}
				logs[p][broker], topics[p.Topic] = filepath.Join(path, "log.bin"), true
			}
		}
	}
	file := filepath.Join(d.dir, "cluster.meta")
	placed, err := readPlacements(file, topics)
	if err != nil {
		return err
	}
	for p := range placed {
		if len(logs[p]) == 0 {
			return &LayoutError{Path: d.dir, Reason: fmt.Sprintf("cluster.meta has %s, but no broker has its log", p)}
		}
	}
	byTopic := map[string]map[int]*log{}
	for p, replicas := range logs {
		l, err := openReplicas(file, p, replicas, placed[p])
		if err != nil {
			for _, logs := range byTopic {
				closeAll(logs)
			}
			return err
		}
		if byTopic[p.Topic] == nil {
			byTopic[p.Topic] = map[int]*log{}
		}
		byTopic[p.Topic][p.ID] = l
	}
	for name, logs := range byTopic {
		if err := d.addTopic(name, d.dir, "sha256", logs); err != nil {
			return err
		}
	}
	return nil
}

// listTopicEntries returns the paths of everything in the topic directories under dir, which a
// broker without partitions may lack. fs.Glob would skip a directory that it cannot read.
func listTopicEntries(dir string) (paths []string, err error) {
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	topics, err := subdirectories(dir)
	if err != nil {
		return nil, err
	}

	for _, t := range topics {
		if t.Name() == "lost+found" { // only root can read it
			continue
		}
		entries, err := readDir(filepath.Join(dir, t.Name()))
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			paths = append(paths, filepath.Join(dir, t.Name(), e.Name()))
		}
	}
	return paths, nil
}

// openReplicas opens a partition leader's log and checks that the in-sync ("active") replicas do not diverge from it.
// If cluster.meta names no leader, all replicas must be identical.
func openReplicas(meta string, p stream.Partition, files map[int]string, placed placement) (*log, error) {
	leader, others := placed.leader, placed.active
	if leader == 0 {
		others = slices.Sorted(maps.Keys(files))
		leader = others[0]
	} else if files[leader] == "" {
		return nil, &LayoutError{Path: meta, Reason: fmt.Sprintf("broker %d leads %s, but its log is missing", leader, p)}
	}
	l, err := openLog(0, []string{files[leader]})
	if err != nil {
		return nil, err
	}
	for _, broker := range others {
		if broker == leader || files[broker] == "" {
			continue
		}
		if err := compareReplicas(l, files[broker], placed.leader == 0, meta, p); err != nil {
			_ = l.close() // the files are read-only, so a failed close loses nothing
			return nil, err
		}
	}
	return l, nil
}

func compareReplicas(l *log, file string, leaderless bool, meta string, p stream.Partition) error {
	other, err := openLog(0, []string{file})
	if err != nil {
		return err
	}
	defer other.close()
	long, short := l, other
	if short.size() > long.size() {
		long, short = short, long
	}
	at, err := long.firstDifference(short)
	switch {
	case err != nil:
		return err
	case leaderless && (at >= 0 || long.size() != short.size()):
		return &LayoutError{Path: meta, Reason: fmt.Sprintf(`no leader is given for %s, and the replicas %s and %s differ; `+
			`decide which is correct and add its broker as the leader, as in {%q:{"%d":{"leader":2}}}; `+
			"only the leader's records are imported", p, l.files[0].name, file, p.Topic, p.ID)}
	case at >= 0:
		return &LayoutError{
			Path: l.files[0].name,
			Reason: fmt.Sprintf("the leader's log diverges from the active replica %s at position %d; "+
				"decide which is correct and make its broker the leader and only active replica in cluster.meta", file, at),
		}
	}
	return nil
}

// placement is a partition's leader and in-sync ("active") replicas, as listed in cluster.meta.
type placement struct {
	leader int // 0 if unspecified
	active []int
}

// readPlacements reads each partition's leader and replicas from the JSON file cluster.meta. The file has no fixed
// schema, so any JSON object with a leader field is treated as a partition. The partition is identified by that
// object's fields or by its location, as in {"orders": {"0": {"leader": 2}}}.
func readPlacements(file string, topics map[string]bool) (map[stream.Partition]placement, error) {
	data, err := readMetadataFile(file)
	if err != nil {
		return nil, err
	}
	var meta map[string]any
	if err := json.Unmarshal(data, &meta); err != nil {
		reason := fmt.Sprintf("corrupt file, not a JSON object: %v; move it aside, and %s",
			err, emptyMetaAdvice)
		return nil, &LayoutError{Path: file, Reason: reason}
	}
	out := map[stream.Partition]placement{}
	collectPlacements(meta, nil, topics, out)
	return out, nil
}

// collectPlacements searches the JSON value v recursively for partition leaders and replicas, and adds them to the
// map. path holds the JSON keys and array indexes that lead to v.
func collectPlacements(v any, path []string, topics map[string]bool, out map[stream.Partition]placement) {
	switch v := v.(type) {
	case []any:
		for i, x := range v {
			collectPlacements(x, append(slices.Clip(path), strconv.Itoa(i)), topics, out)
		}
	case map[string]any:
		for _, name := range []string{"name", "topic", "topic_name"} {
			if topic, ok := v[name].(string); ok {
				path = append(slices.Clip(path), topic)
				break
			}
		}
		for _, name := range []string{"partition_id", "partition", "id", "index"} {
			if id, ok := v[name].(float64); ok {
				path = append(slices.Clip(path), strconv.Itoa(int(id)))
				break
			}
		}
		if placed := parsePlacement(v); placed.leader > 0 {
			if p, ok := partitionFromPath(path, topics); ok {
				out[p] = placed
				return
			}
		}
		for name, x := range v {
			collectPlacements(x, append(slices.Clip(path), name), topics, out)
		}
	}
}

func parsePlacement(fields map[string]any) (p placement) {
	for name, v := range fields {
		switch {
		case strings.Contains(name, "leader") && !strings.Contains(name, "epoch"):
			p.leader = max(p.leader, parseBrokerID(v))
		case strings.Contains(name, "active"), name == "isr":
			if ids, ok := v.([]any); ok {
				for _, id := range ids {
					p.active = append(p.active, parseBrokerID(id))
				}
			}
		}
	}
	return p
}

// parseBrokerID accepts 2, "2" or "broker-000002".
func parseBrokerID(v any) int {
	switch v := v.(type) {
	case float64:
		return int(v)
	case string:
		id, _ := strconv.Atoi(v[strings.LastIndexByte(v, '-')+1:])
		return id
	}
	return 0
}

// partitionFromPath derives a partition from a list of JSON keys, such as ["topics", "orders", "0"]. It takes the last
// topic name and the last number after that name. It also accepts a combined key such as "orders-0".
func partitionFromPath(path []string, topics map[string]bool) (p stream.Partition, ok bool) {
	for i, name := range slices.Backward(path) {
		if topics[name] {
			for _, number := range slices.Backward(path[i+1:]) {
				if id, err := strconv.Atoi(number); err == nil && id >= 0 {
					return stream.Partition{Topic: name, ID: id}, true
				}
			}
		}
		if at := strings.LastIndexAny(name, "-/"); at > 0 && topics[name[:at]] {
			if id, err := strconv.Atoi(name[at+1:]); err == nil && id >= 0 {
				return stream.Partition{Topic: name[:at], ID: id}, true
			}
		}
	}
	return p, false
}
