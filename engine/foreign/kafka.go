package foreign

import (
	"cmp"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

// Directories expands dir to a list of paths. For Kafka, dir may be a comma-separated list, as in log.dirs.
func Directories(kind Kind, dir string) []string {
	if _, err := os.Stat(dir); err == nil || kind != Kafka {
		return []string{dir}
	}
	dirs := strings.Split(dir, ",")
	for i := range dirs {
		dirs[i] = strings.TrimSpace(dirs[i])
	}
	return slices.DeleteFunc(dirs, func(dir string) bool { return dir == "" })
}

// openKafka opens the data directories of a Kafka broker.
func (d *Directory) openKafka() error {
	dirs := Directories(Kafka, d.dir)
	if len(dirs) == 0 {
		return &LayoutError{Path: d.dir, Reason: "the directory list is empty"}
	}
	dir, err := kafkadir.ReadAll(dirs[0], dirs[1:]...)
	if err != nil {
		return err
	}
	d.kafka = dir
	// Like the committed offsets, they are read before the logs, which a running broker extends.
	// An error matters only to a caller that wants the share groups.
	shares, sharesErr := dir.ShareOffsets()
	sharesErr = cmp.Or(dir.CheckShareGroups(), sharesErr)
	d.shares = func() (map[string]map[stream.Partition]int64, error) { return shares, sharesErr }
	if d.groups, err = dir.Committed(); err != nil {
		return err
	}
	d.groupsErr = dir.CheckGroups()
	// Resolve the open transactions only if Kafka is stopped. A running broker may still commit or abort them,
	// and another broker may have done so.
	var outcomes *txnOutcomes
	if !slices.ContainsFunc(dirs, kafkadir.InUse) && dir.CheckTransactions() == nil {
		committing, err := dir.Committing()
		if err != nil {
			return err
		}
		outcomes = &txnOutcomes{committing}
	}
	for _, t := range slices.Concat(dir.Topics, dir.Absent()) {
		if topic.Reserved(t.Name) {
			continue
		}
		ft := &foreignTopic{Name: t.Name, Partitions: len(t.Partitions), Replication: 1, Partitioner: topic.Murmur2.Name(), Settings: t.Settings}
		// Register the topic first, so that Directory.Close can close its log files if a later step fails.
		d.topics[t.Name] = ft
		if err, ok := errors.AsType[*kafkadir.LayoutError](dir.CheckTopic(t)); ok {
			ft.missing = &LayoutError{Path: d.dir, Reason: err.Reason}
			continue
		}
		for _, p := range t.Partitions {
			l, err := openKafkaLog(p, outcomes)
			_, layout := errors.AsType[*kafkadir.LayoutError](err)
			_, empty := errors.AsType[*commitlog.NotALogError](err)
			if layout || empty {
				ft.missing = err
				break
			}
			if err != nil {
				return err
			}
			ft.logs = append(ft.logs, l)
		}
	}
	return nil
}

// kafkaLog implements partitionLog for a Kafka partition.
type kafkaLog struct {
	*commitlog.ReadOnly
	start, end int64
	aborted    []commitlog.Transaction
}

// txnOutcomes tells how to resolve transactions that had no commit or abort marker when Kafka stopped. A transaction
// counts as committed if its producer ID is in the map, and as aborted otherwise.
type txnOutcomes struct{ committed map[int64]bool }

// openKafkaLog opens a partition's log. The outcomes argument is nil while Kafka is running; reads then stop at the
// last stable offset.
func openKafkaLog(p kafkadir.Partition, outcomes *txnOutcomes) (*kafkaLog, error) {
	r, err := p.Open()
	if err != nil {
		return nil, err
	}
	l := &kafkaLog{ReadOnly: r, start: max(p.Start, r.StartOffset())}
	if l.end, err = r.StableOffset(); err == nil {
		l.aborted, err = r.Aborted()
	}
	if err == nil && outcomes != nil {
		var open []commitlog.Transaction
		open, err = r.OpenTransactions()
		l.aborted = append(l.aborted, slices.DeleteFunc(open, func(t commitlog.Transaction) bool { return outcomes.committed[t.ProducerID] })...)
		l.end = r.EndOffset()
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return l, nil
}

func (l *kafkaLog) bounds() (start, end int64)          { return l.start, max(l.start, l.end) }
func (l *kafkaLog) offsetAt(t time.Time) (int64, error) { return l.OffsetForTime(record.Nanos(t)) }
func (l *kafkaLog) close() error                        { return l.Close() }

func (l *kafkaLog) tornTail() *Tail {
	if r := l.Recovery(); r.CutBytes > 0 {
		return &Tail{File: r.CutFile, Position: r.CutAt, Bytes: r.CutBytes}
	}
	return nil
}

func (l *kafkaLog) read(offset int64, maxBytes int) (records []record.Record, next int64, err error) {
	in, err := l.NewReader(offset)
	if err != nil {
		return nil, offset, err
	}
	next = offset
	for size := 0; size < maxBytes; {
		frame, err := in.Next()
		if err == io.EOF {
			return records, l.end, nil // skip to the log end offset, because compaction may have removed the last records
		}
		if err != nil {
			return nil, offset, err
		}
		if frame.BaseOffset >= l.end {
			return records, l.end, nil
		}
		if slices.ContainsFunc(l.aborted, func(t commitlog.Transaction) bool { return t.Covers(frame) }) {
			next = frame.NextOffset()
			continue
		}
		var it record.Iterator
		for it.Reset(frame); it.Next(); {
			if r := it.Record(); r.Offset >= offset {
				records = append(records, r.Clone())
				size += r.Size()
			}
		}
		if it.Err() != nil {
			return nil, offset, it.Err()
		}
		next = frame.NextOffset()
	}
	return records, next, nil
}

// compressionAt returns the codec of the batch that holds an offset.
func (l *kafkaLog) compressionAt(offset int64) (record.Compression, error) {
	in, err := l.NewReader(offset)
	if err != nil {
		return record.None, err
	}
	frame, err := in.Next()
	return frame.Attributes.Compression(), err
}
