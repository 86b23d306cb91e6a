package judge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"logbook/engine/consumer"
	"logbook/engine/consumer/offsettest"
	"logbook/engine/vfs"
)

// Offsets grades lesson 06: a store of committed offsets.
func Offsets(t *testing.T, open offsettest.Opener) {
	traced := func(fsys vfs.FS, dir string) (consumer.OffsetStore, error) {
		s, err := open(fsys, dir)
		return tracedStore{s}, err
	}
	titles := map[string]string{
		"unset differs from 0": "no committed offset is distinct from offset 0",
		"independence":         "each consumer, topic and partition has its own offset",
		"regression":           "a committed offset never decreases",
		"misuse":               "invalid names and negative numbers are rejected",
		"restart":              "commits survive a restart",
		"concurrent commits":   "concurrent commits are safe",
	}
	checkStore := func(name string, run func(offsettest.Opener) error) {
		check(t, name, func() error {
			s, err := traced(vfs.NewMem(), "offsets")
			if err == nil { // call the methods directly first, so that a YourTurn panic skips the check
				_, _, err = s.Committed(consumer.OffsetKey{Consumer: "c", Topic: "t"})
			}
			if err != nil {
				return err
			}
			_ = s.Commit(consumer.OffsetKey{Consumer: "c", Topic: "t"}, 1)
			return run(traced)
		})
	}

	for _, c := range offsettest.Checks {
		if title, ok := titles[c.Name]; ok { // a sweep takes the place of the others
			checkStore(title, c.Run)
		}
	}
	checkStore("a power failure or a disk error at any point loses nothing", checkStoreFaults)
	checkStore("similar names and large numbers survive a restart", checkManyOffsets)
	checkStore("of concurrent commits to one partition, the highest stays", checkRacingCommits)
	checkStore("an old commit survives a long history", checkLongHistory)
}

// checkManyOffsets commits under keys that collide if their parts are joined carelessly.
func checkManyOffsets(open offsettest.Opener) error {
	keys := []consumer.OffsetKey{
		{Consumer: "c", Topic: "t1", Partition: 1},
		{Consumer: "c", Topic: "t", Partition: 11},
		{Consumer: "c", Topic: "t", Partition: 11 + 256},
		{Consumer: strings.Repeat("c", 200), Topic: strings.Repeat("t", 200)},
	}
	for _, separator := range []string{"", "-", ".", "_"} {
		keys = append(keys,
			consumer.OffsetKey{Consumer: "a" + separator + "b", Topic: "c"},
			consumer.OffsetKey{Consumer: "a", Topic: "b" + separator + "c"})
	}

	disk := vfs.NewMem()
	s, err := open(disk, "offsets")
	if err != nil {
		return err
	}
	want := map[consumer.OffsetKey]int64{}
	for i, key := range keys {
		want[key] = 1<<40 + int64(i)
		if err := s.Commit(key, want[key]); err != nil {
			return fmt.Errorf("committing for %v: %w", key, err)
		}
	}
	return expectCommitted(open, s, disk, want)
}

// checkRacingCommits runs many rounds, since a race loses only some. A slow store gets fewer, so
// that their number cannot make it time out.
func checkRacingCommits(open offsettest.Opener) error {
	const minRounds, maxRounds = 3, 30
	start := time.Now()
	for round := range maxRounds {
		if round >= minRounds && time.Since(start) > checkTimeout/3 {
			break
		}
		if err := raceCommits(open, int64(1+round%5)); err != nil {
			return err
		}
	}
	return nil
}

// raceCommits commits to one partition from several goroutines. Every nth one makes an earlier
// commit, so that the writers queue for the store's lock. Their order decides which race shows.
func raceCommits(open offsettest.Opener, n int64) error {
	const writers = 8
	disk := vfs.NewMem()
	s, err := open(disk, "offsets")
	if err != nil {
		return err
	}

	key := consumer.OffsetKey{Consumer: "c", Topic: "t"}
	if err := s.Commit(key, 0); err != nil {
		return err
	}
	disk.Inject(slowDisk)

	var wg sync.WaitGroup
	for i := range int64(writers) {
		wg.Go(func() {
			if i%n == 0 {
				_ = s.Commit(consumer.OffsetKey{Consumer: fmt.Sprint("w", i), Topic: "t"}, 1)
			}
			_ = s.Commit(key, writers-i) // all but the highest may be rejected
		})
	}
	wg.Wait()

	want := map[consumer.OffsetKey]int64{key: writers}
	if err := expectCommitted(open, s, disk, want); err != nil {
		return fmt.Errorf("offsets 1 to %d were committed at once: %w; "+
			"hold one lock from checking an offset to storing it", writers, err)
	}
	return nil
}

// expectCommitted verifies offsets in s, and in a store that is opened on a copy of its disk.
func expectCommitted(
	open offsettest.Opener, s consumer.OffsetStore, disk *vfs.Mem, want map[consumer.OffsetKey]int64,
) error {
	restarted, err := open(disk.Kill(), "offsets")
	if err != nil {
		return fmt.Errorf("reopening the store: %w", err)
	}

	keys := slices.SortedFunc(maps.Keys(want), func(a, b consumer.OffsetKey) int {
		return cmp.Compare(want[a], want[b])
	})
	for i, store := range []consumer.OffsetStore{s, restarted} {
		for _, key := range keys {
			got, ok, err := store.Committed(key)
			if err != nil {
				return err
			}
			if !ok || got != want[key] {
				return fmt.Errorf("%s a restart, the offset of %v is %d (ok=%t), want %d",
					[]string{"before", "after"}[i], key, got, ok, want[key])
			}
		}
	}
	return nil
}
