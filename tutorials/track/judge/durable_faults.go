package judge

import (
	"fmt"
	"slices"

	"logbook/engine/vfs"
)

const ruleSync = "Sync must leave alone the records that both logs share, and fsync every change. " +
	"Delete segments newest first, and fsync the directory after each"

// A durableModel is what a durable replica has promised.
type durableModel struct {
	open    OpenReplica
	replica DurableReplica
	epoch   int

	kept []Entry // the records that must survive
	// The disk must hold a prefix of one of these logs. A partial truncation is harmless, since the
	// follower is told to truncate again when it next fetches.
	logs     [][]Entry
	unsynced bool // the latest Sync failed, so the replica must not send or receive
}

type (
	durableTrial   = trial[durableModel]
	durableSteps   = []step[durableModel]
	durableHistory = history[durableModel]
)

func (open OpenReplica) checkFaults() error {
	s := sweep[durableModel]{
		model:    durableModel{open: open, logs: [][]Entry{nil}},
		recovery: durableSteps{openReplica},
		resume:   durableSteps{receive("z"), cutPower[durableModel], openReplica},
	}
	kill := kill[durableModel]
	x := receive("x")
	y := receive("y")

	histories := []durableHistory{
		{steps: durableSteps{openReplica, receive("a"), retrySync, receive("b", "c"), retrySync, x}},
		{durableSteps{openReplica, receive("a", "b")}, durableSteps{x, kill, openReplica, y}},
	}
	filled := durableSteps{openReplica, receive("a", "b"), receive("c", "d"), receive("e", "f")}
	for _, shared := range []int{5, 4, 1, 0} { // within a segment and at its start, near and far
		steps := durableSteps{truncateTo(shared), retrySync, x, y}
		histories = append(histories, durableHistory{filled, steps})
	}
	twice := durableSteps{truncateTo(3), x, kill, openReplica, y, truncateTo(1)}
	return s.run(append(histories, durableHistory{filled, twice})...)
}

func openReplica(t *durableTrial) error {
	m := &t.model
	opened := t.open(ruleStoreOpen, func(fsys vfs.FS) (err error) {
		m.replica, err = m.open(fsys, "log", replicaSegmentBytes, 0)
		return err
	})
	if !opened {
		return nil
	}
	m.unsynced = false

	got := m.replica.Log()
	if n := sharedPrefix(got, m.kept); n < len(m.kept) {
		return fmt.Errorf("%v was synced at offset %d, and is lost: the replica restarts with %v",
			m.kept[n], n, got)
	}
	for _, log := range m.logs {
		if sharedPrefix(got, log) == len(got) {
			return nil
		}
	}
	return fmt.Errorf("the replica had %v, but restarts with %v", m.logs[len(m.logs)-1], got)
}

// receive delivers records from the leader of a new epoch, and calls Sync.
func receive(values ...string) step[durableModel] {
	return func(t *durableTrial) error {
		if t.model.unsynced {
			return nil
		}

		a := t.model.followNewLeader()
		for _, value := range values {
			a.Entries = append(a.Entries, Entry{t.model.epoch, value})
		}
		t.model.replica.Apply(a)
		syncReplica(t, fmt.Sprintf("Sync, after Apply has appended %v,", values))
		return nil
	}
}

// truncateTo reports a divergence at an offset, and calls Sync.
func truncateTo(offset int) step[durableModel] {
	return func(t *durableTrial) error {
		r := t.model.replica
		if t.model.unsynced {
			return nil
		}

		a := t.model.followNewLeader()
		a.Diverged = true
		a.DivergedEnd = offset
		if offset > 0 {
			a.DivergedEpoch = r.Log()[offset-1].Epoch
		}
		for n := len(r.Log()); n > offset && len(r.Log()) > offset; n-- { // it may take several rounds
			a.To, _ = r.Fetch()
			r.Apply(a)
		}
		if len(r.Log()) != offset {
			err := fmt.Errorf("told to truncate to offset %d, Apply leaves %v", offset, r.Log())
			return ruleError{err, "finish step 11 first"}
		}

		syncReplica(t, fmt.Sprintf("Sync, after Apply has truncated to offset %d,", offset))
		return nil
	}
}

// followNewLeader returns an empty response to the replica's first request in a new epoch.
func (m *durableModel) followNewLeader() Answer {
	m.epoch++
	m.replica.Follow(m.epoch, 1)
	request, _ := m.replica.Fetch()
	return Answer{To: request}
}

func retrySync(t *durableTrial) error {
	if t.model.unsynced {
		syncReplica(t, "a second Sync")
	}
	return nil
}

func syncReplica(t *durableTrial, name string) {
	m := &t.model
	log := slices.Clone(m.replica.Log())
	m.kept = m.kept[:sharedPrefix(m.kept, log)]
	m.logs = append(slices.Clip(m.logs), log)

	m.unsynced = !t.call(name, ruleSync, m.replica.Sync)
	if !m.unsynced {
		m.kept = log
		m.logs = [][]Entry{log}
	}
}
