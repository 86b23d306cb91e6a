package commitlog

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"path/filepath"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Metadata files hold one line of JSON, followed by a line with its CRC-32C:
//
//	{"version":1,"format":2}
//	crc32c 1a2b3c4d

const checksumLine = "crc32c %08x\n"

func marshalChecksummed(v any) ([]byte, error) {
	body, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	body = append(body, '\n')
	return fmt.Appendf(body, checksumLine, crc32.Checksum(body, castagnoli)), nil
}

func unmarshalChecksummed(data []byte, v any) error {
	body, line, ok := bytes.Cut(data, []byte("\n"))
	if !ok {
		return fmt.Errorf("the metadata file does not end with a checksum line")
	}
	body = data[:len(body)+1]
	if want := fmt.Sprintf(checksumLine, crc32.Checksum(body, castagnoli)); string(line) != want {
		return fmt.Errorf("checksum mismatch in the metadata file: stored %q, computed %q", line, want)
	}
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	return d.Decode(v)
}

// maxMetaBytes limits the size of a metadata file. It is enough for a checkpoint that lists a million segments.
const maxMetaBytes = 64 << 20

// logMeta is the content of the file log.meta.
type logMeta struct {
	Version int            `json:"version"`
	Format  record.Version `json:"format"`
	ID      string         `json:"id"` // 16 hex digits; ties indexes and snapshots to this log
	// Foreign is true if the directory is an Apache Kafka partition that was imported in place with Adopt.
	Foreign bool `json:"foreign,omitempty"`
}

// checkpoint holds the state that Open loads without scanning the segments.
type checkpoint struct {
	Version  int             `json:"version"`
	Start    int64           `json:"log_start_offset"`
	First    int64           `json:"first_base_offset"` // base offset of the first segment; at most Start
	Segments []closedSegment `json:"closed_segments"`
	Epochs   []EpochStart    `json:"leader_epochs"`
	// Compacted is true if the log may have offset gaps between frames. It is set for a log imported from Apache Kafka,
	// and for a log in a legacy format once compaction or repair has left a gap.
	Compacted bool `json:"compacted,omitempty"`
	// Truncate is the offset to which the log is being truncated, or nil. After a crash, Open completes the truncation.
	Truncate *int64 `json:"truncate_to,omitempty"`
	// Reset is set while Log.Reset empties the log, and holds the new start offset. After a crash, Open completes the
	// operation.
	Reset *int64 `json:"reset_to,omitempty"`
}

type closedSegment struct {
	Base  int64 `json:"base_offset"`
	End   int64 `json:"end_offset"`
	Bytes int64 `json:"bytes"`
	// Compacted is the size of the compacted file that is about to replace this segment. A crash can leave either the old
	// or the new file, so recovery accepts both sizes.
	Compacted *int64 `json:"compacted_bytes,omitempty"`
	// Transactional means that the segment may contain transactional batches.
	Transactional bool `json:"transactional,omitempty"`
}

func (c *checkpoint) validate() error {
	if c.Version != 1 {
		return fmt.Errorf("unsupported checkpoint version %d (want 1)", c.Version)
	}
	if c.First < 0 || c.Start < c.First {
		return fmt.Errorf("log start offset %d is below the first segment's base offset %d", c.Start, c.First)
	}
	if c.Reset != nil && (*c.Reset != c.Start || len(c.Segments) > 0) {
		return fmt.Errorf("inconsistent checkpoint: "+
			"a log being reset to offset %d must start there and have no closed segments, "+
			"but it starts at offset %d and has %d", *c.Reset, c.Start, len(c.Segments))
	}
	if len(c.Segments) > 0 && c.Segments[0].Base != c.First {
		return fmt.Errorf("in the checkpoint, the first closed segment has base offset %d, expected %d",
			c.Segments[0].Base, c.First)
	}
	for i, s := range c.Segments {
		if s.Base < 0 || s.End < s.Base || s.Bytes < 0 || i > 0 && s.Base != c.Segments[i-1].End {
			return fmt.Errorf("in the checkpoint, closed segment %d (%+v) is not contiguous with the previous one", i, s)
		}
	}
	for i, e := range c.Epochs {
		if e.Epoch < 0 || e.Start < 0 || i > 0 && (e.Epoch <= c.Epochs[i-1].Epoch || e.Start < c.Epochs[i-1].Start) {
			return fmt.Errorf("in the checkpoint, leader epoch entry %d (%+v) is out of order", i, e)
		}
	}
	return nil
}

func readMetaFile(fsys vfs.FS, name string, v any) error {
	data, err := vfs.ReadFile(fsys, name, maxMetaBytes)
	if err != nil {
		return err
	}
	if err := unmarshalChecksummed(data, v); err != nil {
		return &CorruptionError{File: name, Position: -1, Offset: -1, Reason: "invalid checksum or JSON", Err: err,
			Remedy: remedyRepair(filepath.Dir(name))}
	}
	return nil
}

func writeMetaFile(fsys vfs.FS, name string, v any) error {
	data, err := marshalChecksummed(v)
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, name, data)
}
