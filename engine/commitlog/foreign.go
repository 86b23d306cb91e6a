package commitlog

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"logbook/engine/vfs"
)

var (
	// numberedDir matches the name of a partition directory in Kafka (TOPIC-0) and kafka-lite (0).
	numberedDir = regexp.MustCompile(`^(.+-)?\d+$`)
	// partitionDir matches the name of a partition directory in Logbook.
	partitionDir = regexp.MustCompile(`^partition-\d{6}$`)
)

// checkWrittenByLogbook returns a *NotALogError if dir is a partition of another system, whose segments have the same
// names as a log's. A directory with any of the files that only Logbook writes is a log. So is one that has lost them
// all, unless its other files or its name point to another system.
func checkWrittenByLogbook(fsys vfs.FS, dir string) error {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	isOwn := func(name string) bool {
		return name == LockName || name == metaName || name == checkpointName || name == markName
	}
	if slices.ContainsFunc(names, isOwn) {
		return nil
	}
	name := filepath.Base(dir)
	foreignName := numberedDir.MatchString(name) && !partitionDir.MatchString(name)
	if foreignName || slices.ContainsFunc(names, isKafkaFile) {
		return &NotALogError{Dir: dir,
			Reason: "Logbook did not write it, and another system's partition can be imported but not repaired"}
	}
	return nil
}

func isKafkaFile(name string) bool {
	return name == "leader-epoch-checkpoint" || name == "partition.metadata" || strings.HasSuffix(name, ".timeindex")
}
