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

// A longHistory is a store in which one consumer's only commit is buried under those of others.
type longHistory struct {
	story
	open    offsettest.Opener
	disk    *vfs.Mem
	store   consumer.OffsetStore
	want    map[consumer.OffsetKey]int64
	deleted atomic.Bool // whether the store has removed or replaced a file
}

func checkLongHistory(open offsettest.Opener) error {
	h := &longHistory{open: open, disk: vfs.NewMem(), want: map[consumer.OffsetKey]int64{}}
	h.rule = "the latest commit of every key counts, however old it is, so keep it and replay it"
	h.disk.After = func(op vfs.Op) {
		if op.Kind == vfs.OpRemove || op.Kind == vfs.OpRename {
			h.deleted.Store(true)
		}
	}

	if err := h.run(); err != nil {
		return h.verdict(err)
	}
	return nil
}

// run makes many small commits, and then over 2 MiB of large ones. A print in Decode makes each
// replay slow, so only the first is unconditional.
func (h *longHistory) run() error {
	for _, next := range []func() error{
		h.restart,
		func() error { return h.commit("quiet", 1) },
		func() error { return h.commit("b", 1100) },
		h.restart,
		h.restartIfDeleted,
		func() error { return h.commit(strings.Repeat("b", 200), 5000) },
		h.restartIfDeleted,
	} {
		if err := next(); err != nil {
			return err
		}
		if err := expectOffsets(h.store, "in the end", h.want); err != nil {
			return err
		}
	}
	return nil
}

func (h *longHistory) commit(name string, n int64) (err error) {
	h.deleted.Store(false)
	key := consumer.OffsetKey{Consumer: name, Topic: name}
	h.want[key], err = commitRepeatedly(h.store, key, n)
	h.tell(fmt.Sprintf("consumer %s commits every offset up to %d",
		formatBytes([]byte(name)), h.want[key]))
	return err
}

func (h *longHistory) restart() (err error) {
	if h.store != nil {
		h.tell("the store is closed and reopened")
		if err := h.store.Close(); err != nil {
			return err
		}
	}

	h.store, err = h.open(h.disk, "offsets")
	return err
}

func (h *longHistory) restartIfDeleted() error {
	if !h.deleted.Load() {
		return nil
	}
	return h.restart()
}

// commitRepeatedly commits the offsets from 1 to n, and returns the last. A slow store gets fewer.
func commitRepeatedly(s consumer.OffsetStore, key consumer.OffsetKey, n int64) (int64, error) {
	budget := race.Slowdown * 600 * time.Millisecond
	offset := int64(0)
	for offset < n && budget > 0 {
		offset++
		start := time.Now()
		if err := s.Commit(key, offset); err != nil {
			return offset, fmt.Errorf("commit %d of one consumer: %w", offset, err)
		}
		budget -= min(time.Since(start), 10*time.Millisecond) // a stall costs little
	}
	return offset, nil
}
