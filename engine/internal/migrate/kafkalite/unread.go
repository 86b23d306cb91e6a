package kafkalite

import (
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"
)

var (
	// sideFile matches indexes, metadata, checksums, and the attribute files of macOS.
	sideFile = regexp.MustCompile(`(?i)^\._|\.((time|txn)?index|idx|snapshot|checkpoint|` +
		`meta(data)?|properties|json|offsets?|lock|crc|md5|sha\d+)([^a-z]|$)`)
	baseOffset   = regexp.MustCompile(`\d{20}`)
	logOrArchive = regexp.MustCompile(`(?i)\.(log|t?gz|bz2|xz|zst|lz4|zip|tar)([^a-z]|$)`)
)

// partitionDepth is the depth of the deepest partition directory, as in orders/0.
const partitionDepth = 2

// UnreadSegments returns the paths of the files below dir that look like segments, but that an
// import does not read because of their names or locations. If topics is not empty, it leaves out
// the directories of other topics. It skips what it cannot list.
func UnreadSegments(dir string, topics []string) []string {
	s := search{topics: topics, read: map[string]bool{}}
	s.visit(dir, 0, false)

	// A link to a segment that is read holds no other records.
	return slices.DeleteFunc(s.unread, func(path string) bool { return s.read[resolve(path)] })
}

type search struct {
	topics []string
	read   map[string]bool // by resolved path
	unread []string
}

func (s *search) visit(dir string, depth int, isPartition bool) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		name := e.Name()
		path := filepath.Join(dir, name)
		info, err := os.Stat(path)

		switch {
		case err != nil:
		case info.IsDir():
			// Links are followed only as deep as an import follows them, which ends any cycle.
			reachable := e.IsDir() || depth < partitionDepth
			if reachable && (depth > 0 || s.wants(name)) {
				s.visit(path, depth+1, namesPartition(name, depth))
			}
		case isPartition && Segment.MatchString(name):
			s.read[resolve(path)] = true
		case !info.Mode().IsRegular(), sideFile.MatchString(name):
		case baseOffset.MatchString(name),
			isPartition && logOrArchive.MatchString(name),
			startsWithRecord(path):
			s.unread = append(s.unread, path)
		}
	}
}

// wants reports whether a directory at the top level belongs to a selected topic.
func (s *search) wants(name string) bool {
	if len(s.topics) == 0 || slices.Contains(s.topics, name) {
		return true
	}
	m := FlatDir.FindStringSubmatch(name)
	return m != nil && slices.Contains(s.topics, m[1])
}

func namesPartition(name string, depth int) bool {
	return depth == 0 && FlatDir.MatchString(name) || depth == 1 && PartitionDir.MatchString(name)
}

func resolve(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return path
}

// startsWithRecord reports whether a file begins with a plausible offset and timestamp. The format
// has no magic number or checksum.
func startsWithRecord(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()

	var head [16]byte
	if _, err := io.ReadFull(f, head[:]); err != nil {
		return false
	}

	offset := binary.BigEndian.Uint64(head[:])
	year := time.Unix(0, int64(binary.BigEndian.Uint64(head[8:]))).Year()
	return offset < 1<<48 && year >= 2000 && year < 2100
}
