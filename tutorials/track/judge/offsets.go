package judge

import (
	"cmp"
	"errors"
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
		s, err := open(wrapMem(fsys), dir)
		return tracedStore{s}, err
	}
	titles := map[string]string{
		"unset differs from 0": "no committed offset is distinct from offset 0",
		"independence":         "each consumer, topic and partition has its own offset",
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
		if title, ok := titles[c.Name]; ok { // the checks below take the place of the others
			checkStore(title, c.Run)
		}
	}
	checkStore("a committed offset never decreases", checkRegression)
	checkStore("a power failure or a disk error at any point loses nothing", checkStoreFaults)
	checkStore("similar names and large numbers survive a restart", checkManyOffsets)
	checkStore("of concurrent commits to one partition, the highest stays", checkRacingCommits)
	checkStore("an old commit survives a long history", checkLongHistory)
}

// checkRegression lets the error's fields stay unset, since the starter does not name them.
func checkRegression(open offsettest.Opener) error {
	s, err := open(vfs.NewMem(), "offsets")
	if err != nil {
		return err
	}
	key := partitionKey(0)
	for _, offset := range []int64{5, 5, 9} {
		if err := s.Commit(key, offset); err != nil {
			return fmt.Errorf("committing the offsets 5, 5 and 9: %w", err)
		}
	}

	err = s.Commit(key, 8)
	e, ok := errors.AsType[*consumer.OffsetRegressionError](err)
	if !ok {
		return fmt.Errorf("committing offset 8 after 9 returns %v, "+
			"want a *consumer.OffsetRegressionError", err)
	}
	if cmp.Or(e.Committed, 9) != 9 || cmp.Or(e.Wanted, 8) != 8 {
		return fmt.Errorf("the error for offset 8 after 9 has Committed %d and Wanted %d, "+
			"want 9 and 8", e.Committed, e.Wanted)
	}
	return expectOffsets(s, "after a rejected commit", map[consumer.OffsetKey]int64{key: 9})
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

	if err := expectOffsets(s, "before a restart", want); err != nil {
		return err
	}
	return expectOffsets(restarted, "after a restart", want)
}

func expectOffsets(s consumer.OffsetStore, when string, want map[consumer.OffsetKey]int64) error {
	keys := slices.SortedFunc(maps.Keys(want), func(a, b consumer.OffsetKey) int {
		return cmp.Compare(want[a], want[b])
	})
	for _, key := range keys {
		got, ok, err := s.Committed(key)
		if err != nil {
			return err
		}
		if !ok || got != want[key] {
			return fmt.Errorf("%s, the offset of %v is %d (ok=%t), want %d",
				when, key, got, ok, want[key])
		}
	}
	return nil
}
