package kafkadir

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Logbook 1.2 and earlier wrote two kinds of batch that Kafka cannot work with:
//
//   - An empty batch without the transactional flag, inside a transaction of its producer. Kafka exits when it loads one.
//   - A marker with a higher coordinator epoch than Kafka's. While it is the producer's last marker in the partition,
//     Kafka cannot end that producer's transactions there.
//
// They also left outdated producer snapshots, whose open transactions Kafka carries into every later snapshot.

// upgradedFile names a marker file in Logbook's data directory. It exists once the logs have no such batches.
const upgradedFile = "kafka-logs-upgraded"

// upgradeLogs rewrites those batches in all user topics, unless an earlier start has done so.
func (d *Directory) upgradeLogs(data string, logger *slog.Logger) error {
	marker := filepath.Join(data, upgradedFile)
	if _, err := os.Stat(marker); err == nil {
		return nil
	}
	var coordinatorEpoch int32 // Kafka's is the leader epoch of a partition of __transaction_state
	if t := d.kraft.byName(transactionsTopic); t != nil && len(t.epochs) > 0 {
		coordinatorEpoch = slices.Min(slices.Collect(maps.Values(t.epochs)))
	}
	_, err := os.Stat(filepath.Join(data, writeBackMarkerFile))
	servedBefore := err == nil
	var errs []error
	for _, t := range d.Topics {
		if isKafkaInternal(t.Name) {
			continue
		}
		for _, p := range t.Partitions {
			fixes, err := findFixes(p.Dir, coordinatorEpoch)
			errs = append(errs, err, removeSnapshots(p.Dir, servedBefore))
			for _, file := range slices.Sorted(maps.Keys(fixes)) {
				logger.Info("rewriting batches of release 1.2 or earlier that Kafka rejects", "file", file, "batches", len(fixes[file]))
				errs = append(errs, applyFixes(file, fixes[file]))
			}
		}
	}
	if err := errors.Join(append(errs, vfs.OS.MkdirAll(data))...); err != nil {
		return err
	}
	return vfs.WriteFileAtomic(vfs.OS, marker, nil)
}

// A fix replaces one batch of a segment.
type fix struct {
	file           string
	position, size int64
	batch          []byte
}

// findFixes scans a partition's directory and returns the fixes for each segment file, in order.
func findFixes(dir string, coordinatorEpoch int32) (map[string][]fix, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var all []fix
	inTransaction, lastMarkers := map[int64]bool{}, map[int64]fix{} // by producer ID
	for _, e := range entries {
		if !segment.MatchString(e.Name()) || !strings.HasSuffix(e.Name(), ".log") {
			continue
		}
		file := filepath.Join(dir, e.Name())
		err := scanBatches(file, func(f record.Frame, position int64) (err error) {
			x := fix{file: file, position: position, size: int64(len(f.Bytes))}
			switch m, isMarker := f.Marker(); {
			case isMarker:
				delete(inTransaction, f.ProducerID)
				delete(lastMarkers, f.ProducerID)
				if m.CoordinatorEpoch <= coordinatorEpoch {
					break
				}
				m.CoordinatorEpoch = 0
				if x.batch, err = m.AppendFrame(nil, f.MaxTimestamp); err == nil {
					record.V2.Assign(x.batch, f.BaseOffset, f.LeaderEpoch)
					lastMarkers[f.ProducerID] = x
				}
			case f.Attributes.Control():
			case f.Attributes.Transactional():
				inTransaction[f.ProducerID] = true
			case f.Count == 0 && inTransaction[f.ProducerID]:
				x.batch, err = record.V2.AppendFrames(nil, nil, record.Encoding{
					KeepOffsets: true, BaseOffset: f.BaseOffset, LastOffset: f.LastOffset, LeaderEpoch: f.LeaderEpoch, Transactional: true,
					Producer: &record.Producer{ID: f.ProducerID, Epoch: f.ProducerEpoch, BaseSequence: f.BaseSequence},
				})
				all = append(all, x)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	all = slices.AppendSeq(all, maps.Values(lastMarkers))
	slices.SortFunc(all, func(a, b fix) int { return cmp.Compare(a.position, b.position) })
	byFile := map[string][]fix{}
	for _, x := range all {
		byFile[x.file] = append(byFile[x.file], x)
	}
	return byFile, nil
}

// scanBatches calls visit with the batches of a segment. It stops without an error at the first invalid one, which
// commitlog.Adopt either reports or recognizes as a torn write.
func scanBatches(file string, visit func(f record.Frame, position int64) error) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	const headSize = 17 // enough for FrameSize
	in := bufio.NewReaderSize(f, 64<<10)
	var batch []byte
	for position := int64(0); position+headSize <= info.Size(); position += int64(len(batch)) {
		head, err := in.Peek(headSize)
		if err != nil {
			return err
		}
		size, err := record.V2.FrameSize(head)
		if err != nil || position+int64(size) > info.Size() {
			break
		}
		batch = slices.Grow(batch[:0], size)[:size]
		if _, err := io.ReadFull(in, batch); err != nil {
			return err
		}
		frame, err := record.V2.Parse(batch)
		if err != nil {
			break
		}
		if err := visit(frame, position); err != nil {
			return err
		}
	}
	return nil
}

// applyFixes replaces a segment with a fixed copy. Kafka then rebuilds the segment's indexes and its producer state.
func applyFixes(file string, fixes []fix) error {
	tmp := file + vfs.TempSuffix
	err := copyWithFixes(file, tmp, fixes)
	if err == nil {
		err = removeIndexes(file)
	}
	if err == nil {
		err = os.Rename(tmp, file)
	}
	if err != nil {
		_ = os.Remove(tmp) // best effort: the next attempt overwrites it
		return err
	}
	return vfs.OS.SyncDir(filepath.Dir(file))
}

func copyWithFixes(from, to string, fixes []fix) (err error) {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	info, err := in.Stat()
	if err != nil {
		return err
	}
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, info.Mode())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	var parts []io.Reader
	var copied int64
	for _, x := range fixes {
		parts = append(parts, io.NewSectionReader(in, copied, x.position-copied), bytes.NewReader(x.batch))
		copied = x.position + x.size
	}
	if _, err := io.Copy(out, io.MultiReader(append(parts, io.NewSectionReader(in, copied, info.Size()-copied))...)); err != nil {
		return err
	}
	return out.Sync()
}
