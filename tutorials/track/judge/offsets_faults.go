package judge

import (
	"fmt"
	"slices"

	"logbook/engine/consumer"
	"logbook/engine/consumer/offsettest"
	"logbook/engine/vfs"
)

const (
	ruleStoreOpen = "the power can fail in Open too, so it must never remove the only copy " +
		"of what was stored"
	ruleCommit = "an offset must be durable before Commit succeeds or Committed returns it, " +
		"and the old one must stay on disk until then"
)

// An offsetPromise is what a store or a coordinator may return for one partition. A sweep commits
// only positive offsets, so 0 means none.
type offsetPromise struct {
	committed int64
	tried     []int64 // by later commits that failed or are in progress
}

func (p *offsetPromise) try(offset int64) {
	p.tried = append(slices.Clip(p.tried), offset)
}

// compare verifies a result of Committed.
func (p *offsetPromise) compare(partition int, offset int64, ok bool) error {
	switch {
	case !ok && p.committed == 0:
		return nil
	case !ok:
		return fmt.Errorf("offset %d was reported as committed, but partition %d now has none",
			p.committed, partition)
	case offset > 0 && offset < p.committed:
		return fmt.Errorf("offset %d was reported as committed, but partition %d is back at %d",
			p.committed, partition, offset)
	case offset == 0 || (offset != p.committed && !slices.Contains(p.tried, offset)):
		return fmt.Errorf("partition %d has offset %d, which nobody committed", partition, offset)
	}
	return nil
}

// A storeModel is what an offset store has promised for two partitions.
type storeModel struct {
	open    offsettest.Opener
	store   consumer.OffsetStore
	offsets [2]offsetPromise
}

type (
	storeTrial   = trial[storeModel]
	storeSteps   = []step[storeModel]
	storeHistory = history[storeModel]
)

func checkStoreFaults(open offsettest.Opener) error {
	s := sweep[storeModel]{
		model:    storeModel{open: open},
		recovery: storeSteps{openStore, readOffset(0), readOffset(1)},
		resume:   storeSteps{commitOffset(0, 20), closeStore, openStore, readOffset(0), closeStore},
	}
	first := commitOffset(0, 5)
	second := commitOffset(0, 9)
	other := commitOffset(1, 3)
	read := readOffset(0)

	return s.run(
		storeHistory{steps: storeSteps{openStore, first, read, kill[storeModel], openStore, read}},
		storeHistory{storeSteps{openStore, first}, storeSteps{second, read, second, other}},
		storeHistory{
			storeSteps{openStore, other, first},
			storeSteps{second, closeStore, openStore, read, commitOffset(0, 12)},
		},
	)
}

func partitionKey(partition int) consumer.OffsetKey {
	return consumer.OffsetKey{Consumer: "c", Topic: "t", Partition: partition}
}

func openStore(t *storeTrial) error {
	t.open(ruleStoreOpen, func(fsys vfs.FS) (err error) {
		t.model.store, err = t.model.open(fsys, "offsets")
		return err
	})
	return nil
}

func closeStore(t *storeTrial) error {
	t.call("Close", "", t.model.store.Close)
	t.restart("the process exits", t.disk.mem.Kill())
	return nil
}

func commitOffset(partition int, offset int64) step[storeModel] {
	name := fmt.Sprintf("Commit(partition %d, offset %d)", partition, offset)
	return func(t *storeTrial) error {
		promise := &t.model.offsets[partition]
		promise.try(offset)

		commit := func() error { return t.model.store.Commit(partitionKey(partition), offset) }
		if t.call(name, ruleCommit, commit) {
			promise.committed = offset
		}
		return nil
	}
}

// readOffset calls Committed. A consumer acts on the result, so that becomes a promise too.
func readOffset(partition int) step[storeModel] {
	name := fmt.Sprintf("Committed(partition %d)", partition)
	return func(t *storeTrial) error {
		var offset int64
		var exists bool
		ok := t.call(name, "", func() (err error) {
			offset, exists, err = t.model.store.Committed(partitionKey(partition))
			return err
		})
		if !ok {
			return nil
		}

		promise := &t.model.offsets[partition]
		err := promise.compare(partition, offset, exists)
		if !exists {
			t.tellResult("no offset")
			return err
		}
		t.tellResult(fmt.Sprint("offset ", offset))
		promise.committed = offset
		return err
	}
}
