package judge

import (
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"logbook/engine/consumer"
	"logbook/engine/consumer/offsettest"
	"logbook/engine/vfs"
	"logbook/internal/race"
)

// checkLongHistory buries one consumer's commit under another's: first many, then over 2 MiB.
func checkLongHistory(open offsettest.Opener) error {
	disk := vfs.NewMem()
	s, err := open(disk, "offsets")
	if err != nil {
		return err
	}
	quiet := consumer.OffsetKey{Consumer: "quiet", Topic: "t"}
	if err := s.Commit(quiet, 5); err != nil {
		return err
	}

	var deleted atomic.Bool
	disk.Inject(func(op vfs.Op) error {
		if op.Kind == vfs.OpRemove || op.Kind == vfs.OpRename || op.Kind == vfs.OpTruncate {
			deleted.Store(true)
		}
		return nil
	})

	want := map[consumer.OffsetKey]int64{quiet: 5}
	total := int64(0)
	for i, busy := range []struct {
		name    string
		commits int64
	}{{"b", 1100}, {strings.Repeat("b", 200), 5000}} {
		key := consumer.OffsetKey{Consumer: busy.name, Topic: busy.name}
		want[key], err = commitRepeatedly(s, key, busy.commits)
		if err != nil {
			return err
		}
		total += want[key]

		// A print in Decode would make replaying the large commits take minutes, so that is left
		// out unless the store has deleted something.
		if i > 0 && !deleted.Load() {
			break
		}
		if err := expectCommitted(open, s, disk, want); err != nil {
			return fmt.Errorf("one consumer committed once, and then others %d times: %w\n"+
				"  rule: the latest commit of every key counts, however old it is, "+
				"so keep it and replay it", total, err)
		}
	}
	return nil
}

// commitRepeatedly commits the offsets from 1 to n, and returns the last. A slow store gets fewer.
func commitRepeatedly(s consumer.OffsetStore, key consumer.OffsetKey, n int64) (int64, error) {
	budget := race.Slowdown * 600 * time.Millisecond
	offset := int64(0)
	for offset < n && budget > 0 {
		offset++
		start := time.Now()
		if err := s.Commit(key, offset); err != nil {
			return 0, fmt.Errorf("commit %d of one consumer: %w", offset, err)
		}
		budget -= min(time.Since(start), 10*time.Millisecond) // a stall costs little
	}
	return offset, nil
}
