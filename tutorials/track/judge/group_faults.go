package judge

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"logbook/engine/vfs"
)

const ruleGeneration = "make a generation durable before you hand it out, " +
	"and keep the old one on disk until then"

// A coordinatorModel is what a coordinator of one partition has promised. Unlike a groupModel, it
// allows either outcome of a call that failed.
type coordinatorModel struct {
	open        OpenCoordinator
	coordinator Coordinator
	now         time.Time

	offset     offsetPromise
	members    string // the letters of those that have joined in this process
	changed    bool   // whether the membership has changed since the latest Join
	joined     bool   // whether any Join has succeeded
	generation int    // from the latest Join
}

type (
	groupTrial   = trial[coordinatorModel]
	groupSteps   = []step[coordinatorModel]
	groupHistory = history[coordinatorModel]
)

const sweepSession = 10 * time.Second

func (open OpenCoordinator) checkFaults() error {
	a := join("A")
	b := join("B")
	s := sweep[coordinatorModel]{
		model:    coordinatorModel{open: open, now: time.Unix(1_000_000, 0)},
		recovery: groupSteps{openGroup, a},
		resume:   groupSteps{commitAsA(20), cutPower[coordinatorModel], openGroup, a},
	}
	kill := kill[coordinatorModel]
	committed := groupSteps{openGroup, a, commitAsA(5)}
	expired := groupSteps{openGroup, a, b, pause, a, expireB}

	return s.run(
		groupHistory{steps: groupSteps{openGroup, a, a, commitAsA(5)}},
		groupHistory{committed, groupSteps{commitAsA(9), commitAsA(9), kill, openGroup, a}},
		groupHistory{committed, groupSteps{b, b, a, kill, openGroup, a}},
		groupHistory{groupSteps{openGroup, a, b}, groupSteps{leaveB, a}},
		groupHistory{expired, groupSteps{a, a}},
		groupHistory{expired, groupSteps{sendStaleHeartbeat, a}},
	)
}

func openGroup(t *groupTrial) error {
	m := &t.model
	opened := t.open(ruleStoreOpen, func(fsys vfs.FS) (err error) {
		m.coordinator, err = m.open(fsys, "group", 1, sweepSession)
		return err
	})
	if !opened {
		return nil
	}
	m.members = ""

	offset, exists := m.coordinator.Committed(0)
	return m.offset.compare(0, offset, exists)
}

func join(member string) step[coordinatorModel] {
	return func(t *groupTrial) error {
		m := &t.model
		changed := m.changed || !strings.Contains(m.members, member)
		m.changed = false // a failed call may leave an expiry unfinished

		var generation int
		ok := t.call("Join("+member+")", ruleGeneration, func() (err error) {
			generation, _, err = m.coordinator.Join(m.now, member)
			return err
		})
		if !ok {
			return nil
		}

		t.tellResult(fmt.Sprint("generation ", generation))
		if m.joined && (generation < m.generation || (changed && generation == m.generation)) {
			return fmt.Errorf("%s gets generation %d, but generation %d was already used "+
				"before the latest restart or membership change", member, generation, m.generation)
		}
		m.members += member
		m.joined = true
		m.generation = generation
		return nil
	}
}

// commitAsA commits as the only member.
func commitAsA(offset int64) step[coordinatorModel] {
	return func(t *groupTrial) error {
		m := &t.model
		if m.members == "" {
			return nil
		}
		m.offset.try(offset)

		ok := t.call(fmt.Sprintf("Commit(A, offset %d)", offset), ruleCommit, func() error {
			return m.coordinator.Commit(m.now, "A", m.generation, 0, offset)
		})
		if ok {
			m.offset.committed = offset
		} else if got, exists := m.coordinator.Committed(0); exists && got == offset {
			t.tell(fmt.Sprint("Committed returns offset ", got))
			m.offset.committed = offset
		}
		return nil
	}
}

func leaveB(t *groupTrial) error {
	m := &t.model
	leave := func() error { return m.coordinator.Leave(m.now, "B") }
	m.changed = t.call("Leave(B)", ruleGeneration, leave)
	return nil
}

// pause lets more than half a session pass.
func pause(t *groupTrial) error {
	const wait = sweepSession/2 + time.Second
	t.model.now = t.model.now.Add(wait)
	t.tell(fmt.Sprintf("%v of a session of %v pass", wait, sweepSession))
	return nil
}

// expireB follows a pause after which only A has called.
func expireB(t *groupTrial) error {
	t.model.now = t.model.now.Add(sweepSession / 2)
	t.model.changed = true
	t.tell("B's session times out")
	return nil
}

// sendStaleHeartbeat makes Heartbeat the call that finds B's session expired.
func sendStaleHeartbeat(t *groupTrial) error {
	m := &t.model
	m.changed = false
	t.mayRefuse = true

	beat := func() error { return m.coordinator.Heartbeat(m.now, "A", m.generation) }
	if t.call("Heartbeat(A)", ruleGeneration, beat) {
		err := errors.New("a heartbeat is accepted, although the membership has changed")
		return ruleError{err, "start each call by removing expired members"}
	}
	return nil
}
