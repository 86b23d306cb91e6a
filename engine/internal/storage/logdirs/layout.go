package logdirs

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"logbook/engine/metadata"
	"logbook/engine/node"
)

func isLogFile(e fs.DirEntry) bool {
	name := e.Name()
	isSegment := strings.HasSuffix(name, ".log") && len(name) == 24
	return isSegment || name == "log.meta" || name == "checkpoint" || name == "mark"
}

// ownerOf returns the data directory whose broker uses path, or "".
func ownerOf(path string) string {
	for _, data := range dataDirsOf(path) {
		if hasMetadataLog(data) {
			return data
		}
	}
	return ""
}

func hasMetadataLog(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, metadata.LogName))
	return err == nil
}

// IsDataDirectory reports whether dir has a metadata log or an entry named "topics".
func IsDataDirectory(dir string) bool {
	for _, name := range []string{"__cluster_metadata", "topics"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return true
		}
	}
	return false
}

// isBrokerDirectory is like IsDataDirectory, but a stray "topics" is not enough.
func isBrokerDirectory(dir string) bool {
	partitions, _ := fs.Glob(os.DirFS(dir), node.TopicsDir+"/*/partition-*")
	return hasMetadataLog(dir) || len(partitions) > 0
}

func isInDataDirectory(path string) bool {
	path, err := absolutePath(path)
	parent := filepath.Dir(path)
	return err == nil && parent != path && (hasMetadataLog(parent) || isInDataDirectory(parent))
}

var partitionDirName = regexp.MustCompile(`^partition-\d{6}$`)

// dataDirsOf returns the directories in which path, going by its names, is the metadata log, the
// directory of topics, a topic or a partition. There can be two, as for a topic named "topics".
func dataDirsOf(path string) (dirs []string) {
	path, err := absolutePath(path)
	if err != nil {
		return nil
	}
	if filepath.Base(path) == metadata.LogName {
		return []string{filepath.Dir(path)}
	}

	levels := 2
	if partitionDirName.MatchString(filepath.Base(path)) {
		levels = 3
	}
	for range levels {
		if filepath.Base(path) == node.TopicsDir {
			dirs = append(dirs, filepath.Dir(path))
		}
		path = filepath.Dir(path)
	}
	return dirs
}
