package commitlog_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// Random operations are mixed with clock jumps, kills, power failures, a full disk and corrupt cache files. After each
// step, the log must hold exactly the acknowledged records.
func TestRandomOperationsMatchModel(t *testing.T) {
	seeds := 300
	if !testmode.Exhaustive {
		seeds = 60
	}
	for seed := range uint64(seeds) {
		w := &randomRun{rng: rand.New(rand.NewPCG(seed, 7)), disk: vfs.NewMem(), now: baseTime}
		w.opt = commitlog.Options{
			Format: formats[2-max(0, int(seed%4)-1)], SegmentBytes: int64(200 + w.rng.IntN(900)),
			IndexBytes: int64(1 + w.rng.IntN(300)), CheckpointBytes: int64(100 + w.rng.IntN(1000)),
			CompactionBytes: int64(w.rng.IntN(2)), Now: func() time.Time { return w.now },
		}
		// Two in seven runs use a log that acknowledges appends before the fsync.
		switch seed % 7 {
		case 5:
			w.opt.Sync, w.mayLoseTail = commitlog.SyncOS, true
		case 6:
			w.opt.Unsynced, w.mayLoseTail = func() commitlog.Unsynced { return commitlog.Unsynced{Records: 20, Age: time.Hour} }, true
		}
		err := w.open()
		for range 150 {
			if err == nil {
				err = w.step()
			}
			if err == nil {
				err = w.check()
			}
		}
		require.NoError(t, err, "seed %d, format %d: %s", seed, w.opt.Format.Version(), strings.Join(w.history[max(0, len(w.history)-8):], "; "))
		require.NoError(t, w.log.Close())
	}
}

// randomRun is a log under test and its expected records.
type randomRun struct {
	rng         *rand.Rand
	disk        *vfs.Mem
	log         *commitlog.Log
	opt         commitlog.Options
	now         time.Time
	epoch       int32
	records     []record.Record
	mayLoseTail bool // a power failure may lose acknowledged records at the end
	history     []string
}

func (w *randomRun) open() (err error) {
	w.opt.FS = w.disk
	w.log, err = commitlog.Open("log", w.opt)
	return err
}

// step runs one weighted random operation.
func (w *randomRun) step() error {
	w.now = w.now.Add(time.Duration(w.rng.IntN(60)) * time.Second)
	steps := []struct {
		name  string
		often int
		do    func() error
	}{
		{"append", 20, w.append}, {"the clock jumps", 1, w.jumpClock}, {"a leader epoch", 1, w.startEpoch}, {"truncate", 1, w.truncate}, {"advance", 1, w.advance},
		{"retain", 1, w.retain}, {"compact", 2, w.compact}, {"roll", 1, func() error { _, err := w.log.Roll(0); return err }},
		{"close and open", 2, w.reopen}, {"a full disk", 2, w.fillDisk}, {"a crash", 4, w.crash},
	}
	all := 0
	for _, s := range steps {
		all += s.often
	}
	at := w.rng.IntN(all)
	for _, s := range steps {
		if at -= s.often; at < 0 {
			w.history = append(w.history, s.name)
			return s.do()
		}
	}
	return nil
}

func (w *randomRun) append() error {
	batch := make([]record.Record, 1+w.rng.IntN(3))
	for i := range batch {
		batch[i] = record.Record{Key: fmt.Append(nil, w.rng.IntN(6)), Value: fmt.Append(nil, len(w.history), strings.Repeat("x", w.rng.IntN(60)))}
		chance := w.rng.IntN(8)
		if chance == 0 || w.opt.Format == record.V0 {
			batch[i].Key = nil
		}
		if chance == 1 && w.opt.Format == record.V2 {
			batch[i].Value = nil
		}
	}
	at, err := w.log.Append(batch...)
	if err != nil {
		return err
	}
	for i := range batch {
		batch[i].Offset, batch[i].Timestamp = at.BaseOffset+int64(i), w.now
	}
	w.records = append(w.records, batch...)
	return nil
}

func (w *randomRun) jumpClock() error {
	w.now = w.now.Add(time.Duration(w.rng.IntN(200_000)-100_000) * time.Minute)
	return nil
}

func (w *randomRun) startEpoch() error {
	w.epoch++
	return w.log.StartEpoch(w.epoch)
}

// randomOffset returns an offset between the log start and end offsets, inclusive.
func (w *randomRun) randomOffset() int64 {
	start, end := w.log.StartOffset(), w.log.EndOffset()
	return start + w.rng.Int64N(end-start+1)
}

func (w *randomRun) truncate() error {
	to, err := w.log.Truncate(w.randomOffset())
	if err != nil && strings.Contains(err.Error(), "below the log start offset") {
		return nil // not a failure: Truncate removes whole batches, and refuses if that would cut below the log start offset
	}
	for len(w.records) > 0 && w.records[len(w.records)-1].Offset >= to {
		w.records = w.records[:len(w.records)-1]
	}
	return err
}

func (w *randomRun) advance() error {
	err := w.log.AdvanceLogStart(w.randomOffset())
	w.dropDeleted()
	return err
}

func (w *randomRun) retain() error {
	_, err := w.log.Retain(commitlog.Retention{Bytes: int64(1 + w.rng.IntN(2000))})
	w.dropDeleted()
	return err
}

// dropDeleted removes the expected records below the log start offset.
func (w *randomRun) dropDeleted() {
	for len(w.records) > 0 && w.records[0].Offset < w.log.StartOffset() {
		w.records = w.records[1:]
	}
}

func (w *randomRun) compact() error {
	if w.opt.Format == record.V0 {
		return nil // format 0 cannot be compacted, because it has no keys
	}
	if _, err := w.log.Compact(time.Duration(w.rng.IntN(3)) * time.Hour); err != nil {
		return err
	}
	last := map[string]int64{}
	for _, r := range w.records {
		last[string(r.Key)] = r.Offset
	}
	present := map[int64]bool{}
	for r, err := range w.log.Records(w.log.StartOffset()) {
		if err != nil {
			return err
		}
		present[r.Offset] = true
	}
	var left []record.Record
	for _, r := range w.records {
		if present[r.Offset] {
			left = append(left, r)
		} else if r.Key == nil || last[string(r.Key)] == r.Offset && r.Value != nil {
			return fmt.Errorf("compaction removed the record at offset %d, the last with key %q", r.Offset, r.Key)
		}
	}
	w.records = left
	return nil
}

func (w *randomRun) reopen() error {
	if err := w.log.Close(); err != nil {
		return err
	}
	w.corruptCaches()
	return w.open()
}

func (w *randomRun) crash() error {
	before := w.log
	if w.rng.IntN(2) == 0 {
		w.disk = w.disk.Kill()
	} else {
		for c := range w.disk.Crashes(1+w.rng.IntN(4), w.rng) {
			w.disk = c.FS
		}
	}
	_ = before.Close() // safe: the old log writes only to the discarded pre-crash copy of the simulated disk
	w.corruptCaches()
	err := w.open()
	for err == nil && w.mayLoseTail && len(w.records) > 0 && w.records[len(w.records)-1].Offset >= w.log.EndOffset() {
		w.records = w.records[:len(w.records)-1]
	}
	return err
}

// fillDisk injects ENOSPC during appends, sometimes runs retention, and then reopens the log.
func (w *randomRun) fillDisk() error {
	operations, retains, room := w.rng.IntN(12), false, false
	kind := []vfs.OpKind{vfs.OpWrite, vfs.OpCreate, vfs.OpSync}[w.rng.IntN(3)]
	w.disk.Inject(func(op vfs.Op) error {
		operations--
		if room = room || retains && op.Kind == vfs.OpRemove; operations < 0 && !room && op.Kind == kind {
			return syscall.ENOSPC
		}
		return nil
	})
	var full error
	for range 6 {
		if full == nil {
			full = w.append()
		}
	}
	retains = true
	if full != nil && w.rng.IntN(3) > 0 {
		_ = w.retain() // ignore the error, because retention may also fail on the full disk
		if err := w.check(); err != nil {
			return fmt.Errorf("on the full disk: %w", err)
		}
	}
	w.disk.Inject(nil)
	_ = w.log.Close() // Close may fail after the injected error
	if err := w.open(); err != nil {
		return err
	}
	w.dropDeleted()
	seen := 0
	for r, err := range w.log.Records(w.log.StartOffset()) {
		if err != nil {
			return err
		}
		// A failed append may still have been stored, so add any extra records to the expected ones.
		seen++
		if seen > len(w.records) {
			w.records = append(w.records, r.Clone())
		}
	}
	return nil
}

// corruptCaches corrupts a random subset of the files that the log can rebuild, such as indexes.
func (w *randomRun) corruptCaches() {
	for _, name := range w.disk.Files("log") {
		if ext := filepath.Ext(name); ext != ".index" && ext != ".producers" && filepath.Base(name) != "cleaned" || w.rng.IntN(5) > 0 {
			continue
		}
		w.disk.Edit(name, func(b []byte) []byte {
			switch w.rng.IntN(5) {
			case 0:
				return nil
			case 1:
				return b[:len(b)/2]
			case 2:
				return append(b, b...)
			case 3:
				return make([]byte, len(b))
			}
			if len(b) > 0 {
				b[w.rng.IntN(len(b))] ^= 1 << w.rng.IntN(8)
			}
			return b
		})
	}
}

// check compares the log with the model through scans, point reads and timestamp lookups.
func (w *randomRun) check() error {
	i := 0
	for r, err := range w.log.Records(w.log.StartOffset()) {
		if err != nil {
			return err
		}
		if i == len(w.records) {
			return fmt.Errorf("the record at offset %d was not acknowledged", r.Offset)
		}
		want := w.records[i]
		if r.Offset != want.Offset || string(r.Value) != string(want.Value) || (r.Value == nil) != (want.Value == nil) || !r.Timestamp.Equal(want.Timestamp) {
			return fmt.Errorf("got offset %d, %q at %v; want offset %d, %q at %v", r.Offset, r.Value, r.Timestamp, want.Offset, want.Value, want.Timestamp)
		}
		i++
	}
	if i < len(w.records) {
		return fmt.Errorf("the record at offset %d is lost", w.records[i].Offset)
	}
	if len(w.records) > 0 {
		r := w.records[w.rng.IntN(len(w.records))]
		if got, err := w.log.Read(r.Offset); err != nil || got.Offset != r.Offset {
			return fmt.Errorf("read of offset %d: %d, %w", r.Offset, got.Offset, errors.Join(err))
		}
		first := r.Offset
		for _, earlier := range w.records {
			if !earlier.Timestamp.Before(r.Timestamp) {
				first = min(first, earlier.Offset)
			}
		}
		if got, err := w.log.OffsetForTime(r.Timestamp.UnixNano()); err != nil || got != first {
			return fmt.Errorf("first offset at %v: %d, not %d: %w", r.Timestamp, got, first, errors.Join(err))
		}
	}
	return w.log.Verify()
}
