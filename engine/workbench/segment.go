package workbench

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"logbook/engine/commitlog"
	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/figure"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// SegmentQuery selects part of a segment. The zero value selects its first 10 batches and its first 10 records.
type SegmentQuery struct {
	From  int64 // the first offset to show
	Limit int   // maximum number of batches and of records; 0 means 10; at most 1,000
}

// ShowSegment shows the batches and records in a segment file of Logbook or Apache Kafka, including aborted records and
// transaction markers. path is a .log file, or a partition directory, in which q.From selects the segment.
//
// It takes no lock and changes nothing. If the file is corrupt, it shows the intact part and returns an error with the position.
func ShowSegment(path string, q SegmentQuery) error {
	v, err := renderSegment(path, q)
	if err != nil && v.text != "" {
		_ = display(v, nil) // show the intact part; the corruption error takes precedence over a display error
	}
	return display(v, err)
}

// findSegment resolves a path to a segment. A file outside a partition directory is assumed to be in Kafka's format.
func findSegment(path string, offset int64) (commitlog.SegmentInfo, record.Format, error) {
	stat, err := os.Stat(path)
	if err != nil {
		return commitlog.SegmentInfo{}, nil, err
	}
	if !stat.IsDir() {
		if filepath.Ext(path) != ".log" {
			return commitlog.SegmentInfo{}, nil, fmt.Errorf("%s is not a segment; name a .log file or a partition directory", path)
		}
		if log, err := commitlog.Inspect(nil, filepath.Dir(path)); err == nil {
			for _, s := range log.Segments {
				if filepath.Base(s.File) == stat.Name() {
					return s, log.Format, nil
				}
			}
		}
		return commitlog.SegmentInfo{File: path, Used: stat.Size()}, record.V2, nil
	}
	log, err := commitlog.Inspect(nil, path)
	if err != nil {
		return commitlog.SegmentInfo{}, nil, fmt.Errorf("cannot list segments: %w; name a .log file or a partition directory, "+
			"such as DATA/topics/TOPIC/partition-000000", err)
	}
	for i, s := range log.Segments {
		if i == len(log.Segments)-1 || offset < log.Segments[i+1].Base {
			return s, log.Format, nil
		}
	}
	return commitlog.SegmentInfo{}, nil, fmt.Errorf("%s contains no segment", path)
}

func renderSegment(path string, q SegmentQuery) (view, error) {
	limit, err := checkLimit(q.Limit)
	if err != nil {
		return view{}, err
	}
	segment, format, err := findSegment(path, q.From)
	if err != nil {
		return view{}, err
	}
	batches := figure.Table{Columns: []string{"position", "bytes", "offsets", "records", "max timestamp", "epoch", "compression", "kind"}}
	var records []*query.Record
	var it record.Iterator
	var count, size int64
	err = commitlog.InspectFrames(nil, segment, format, func(at commitlog.FrameAt) bool {
		f := at.Frame
		count, size = count+1, size+int64(len(f.Bytes))
		if f.LastOffset < q.From || len(batches.Rows) == limit {
			return true
		}
		batches.Rows = append(batches.Rows, []figure.Cell{
			numberCell(at.Position), numberCell(len(f.Bytes)), figure.TextCell(fmt.Sprintf("%d-%d", f.BaseOffset, f.LastOffset)), numberCell(f.Count),
			figure.TextCell(formatTime(f.MaxTimestamp)), numberCell(f.LeaderEpoch),
			figure.TextCell(f.Attributes.Compression().String()), figure.TextCell(describeBatch(f)),
		})
		for it.Reset(f); len(records) < limit && it.SkipTo(q.From); {
			records = append(records, new(query.NewRecord(stream.Partition{}, it.Record().Clone())))
		}
		return it.Err() == nil
	})
	batches.Caption = fmt.Sprintf("%s: %s; showing %d of %s batches",
		filepath.Base(segment.File), figure.Count(size, "byte"), len(batches.Rows), figure.Integer(count))
	rows := tabulateRecords(fmt.Sprintf("%s from offset %d", figure.Count(int64(len(records)), "record"), max(q.From, segment.Base)), records, nil)
	rows.DropColumn("partition")
	return renderTables(batches, rows), cmp.Or(err, it.Err())
}

func describeBatch(f record.Frame) string {
	kind := "data"
	switch marker, ok := f.Marker(); {
	case ok && marker.Commit:
		kind = "commit marker"
	case ok:
		kind = "abort marker"
	case f.Attributes.Control():
		kind = "control"
	case f.Attributes.Transactional():
		kind = "transactional"
	}
	if f.ProducerID >= 0 {
		kind += fmt.Sprintf(", producer %d", f.ProducerID)
	}
	return kind
}
