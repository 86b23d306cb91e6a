package judge

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"logbook/engine/vfs"
)

// Coordinator is the coordinator of one group that lesson 07 builds.
type Coordinator interface {
	Join(now time.Time, member string) (generation int, partitions []int, err error)
	Heartbeat(now time.Time, member string, generation int) error
	Leave(now time.Time, member string) error
	Commit(now time.Time, member string, generation, partition int, offset int64) error
	Committed(partition int) (offset int64, ok bool)
}

// OpenCoordinator opens a coordinator whose state is stored in dir.
type OpenCoordinator func(fsys vfs.FS, dir string, partitions int, session time.Duration) (Coordinator, error)

// A groupSetup is the size and the settings of a group.
type groupSetup struct {
	members, partitions int
	session             time.Duration
	firstOffset         int64
}

func (g groupSetup) runScripts(open OpenCoordinator, scripts int, kinds []string) error {
	run := func(script []groupStep) error { return g.run(open, script) }
	if err := runScripts(scripts, g.drawStep(kinds), run); err != nil {
		return fmt.Errorf("with %d partitions and a session of %s: %w", g.partitions, g.session, err)
	}
	return nil
}

// A groupStep is one event in a coordinator's script.
type groupStep struct {
	what      string // "join", "beat", "leave", "commit", "late beat", "late commit", "wait", "restart"
	member    string
	partition int
	wait      time.Duration
}

func (s groupStep) String() string {
	switch s.what {
	case "join":
		return s.member + " joins"
	case "beat":
		return s.member + " sends a heartbeat"
	case "leave":
		return s.member + " leaves"
	case "commit":
		return fmt.Sprintf("%s commits in partition %d", s.member, s.partition)
	case "late beat":
		return s.member + "'s heartbeat from its previous generation arrives"
	case "late commit":
		return fmt.Sprintf("%s's commit in partition %d from its previous generation arrives",
			s.member, s.partition)
	case "wait":
		return fmt.Sprintf("%s pass", s.wait)
	}
	return "the coordinator is killed and restarted"
}

func (g groupSetup) drawStep(kinds []string) func(rng *rand.Rand) groupStep {
	return func(rng *rand.Rand) groupStep {
		return groupStep{
			what: kinds[rng.IntN(len(kinds))], member: string(rune('A' + rng.IntN(g.members))),
			partition: rng.IntN(g.partitions), wait: time.Duration(2+rng.IntN(5)) * time.Second,
		}
	}
}

// Group grades lesson 07 by comparing a coordinator with a model on random scripts, and by a sweep.
func Group(t *testing.T, open OpenCoordinator) {
	for _, c := range []struct {
		name  string
		kinds []string
	}{
		{"each partition has exactly one owner", []string{"join", "join", "leave"}},
		{"the generation changes exactly when the membership does", []string{"join", "beat", "beat", "leave"}},
		{"a member is removed when its session times out", []string{"join", "beat", "beat", "wait", "wait"}},
		{"only the owner commits, in its own generation", []string{"join", "join", "commit", "commit", "commit", "leave", "wait"}},
		{"stale generations are rejected after a restart", []string{"join", "join", "commit", "commit", "beat", "restart"}},
		{"a delayed request is rejected after its sender has rejoined", []string{
			"join", "join", "join", "join", "late commit", "late commit", "late beat", "leave",
		}},
		{"all events combined", []string{"join", "join", "beat", "beat", "commit", "commit", "leave", "wait", "restart"}},
	} {
		check(t, c.name, func() error {
			usual := groupSetup{members: 3, partitions: 5, session: 10 * time.Second, firstOffset: 1}
			crowded := groupSetup{members: 6, partitions: 2, session: 4500 * time.Millisecond}
			wide := groupSetup{members: 4, partitions: 14, session: time.Minute, firstOffset: 1 << 40}

			err := usual.runScripts(open, 400, c.kinds)
			if err == nil {
				err = crowded.runScripts(open, 50, c.kinds)
			}
			if err == nil {
				err = wide.runScripts(open, 50, c.kinds)
			}
			return err
		})
	}
	check(t, "a power failure or a disk error at any point loses nothing", open.checkFaults)
}

// groupModel is the state that a correct coordinator would have.
type groupModel struct {
	groupSetup
	now        time.Time
	epoch      int // counts membership changes
	seen       map[string]time.Time
	joined     map[string]joinResult
	previous   map[string]int // each member's generation before its latest one
	generation map[int]int    // the generation that Join returned in each epoch
	highest    int            // highest generation seen so far
	committed  map[int]int64
	offset     int64 // the offset of the latest commit
}

// A joinResult is the response to a member's latest Join.
type joinResult struct {
	epoch, generation int
	partitions        []int
}

func (g groupSetup) run(open OpenCoordinator, script []groupStep) error {
	disk := vfs.NewMem()
	c, err := open(wrapMem(disk), "group", g.partitions, g.session)
	if err != nil {
		return err
	}
	m := &groupModel{
		groupSetup: g, offset: g.firstOffset - 1,
		now: time.Unix(1_000_000, 0), seen: map[string]time.Time{}, joined: map[string]joinResult{},
		previous: map[string]int{}, generation: map[int]int{}, committed: map[int]int64{},
	}
	for _, s := range script {
		if s.what == "wait" {
			m.now = m.now.Add(s.wait)
			continue
		}
		if s.what == "restart" {
			disk = disk.Kill()
			if c, err = open(wrapMem(disk), "group", g.partitions, g.session); err != nil {
				return fmt.Errorf("reopening the coordinator: %w", err)
			}
			m.seen = map[string]time.Time{}
			m.epoch++
		} else if err := m.step(c, s); err != nil {
			return err
		}
		if err := m.checkOffsets(c); err != nil {
			return err
		}
	}
	return nil
}

func (m *groupModel) checkOffsets(c Coordinator) error {
	for p := range m.partitions {
		want, there := m.committed[p]
		if got, ok := c.Committed(p); ok != there || (ok && got != want) {
			return fmt.Errorf("the committed offset of partition %d is %d (ok=%t), want %d (ok=%t)", p, got, ok, want, there)
		}
	}
	return nil
}

// step applies s to both the model and the coordinator, and compares the results.
func (m *groupModel) step(c Coordinator, s groupStep) error {
	for name, at := range m.seen {
		if m.now.Sub(at) > m.session {
			delete(m.seen, name)
			m.epoch++
		}
	}
	_, member := m.seen[s.member]
	mine, known := m.joined[s.member]
	if !known {
		mine.generation = m.highest // so that only the name is wrong
	}
	current := member && mine.epoch == m.epoch
	switch s.what {
	case "join":
		if !member {
			m.epoch++
		}
		m.seen[s.member] = m.now
		generation, partitions, err := c.Join(m.now, s.member)
		if err != nil {
			return fmt.Errorf("%s cannot join: %w", s.member, err)
		}
		if known && mine.generation != generation {
			m.previous[s.member] = mine.generation
		}
		m.joined[s.member] = joinResult{m.epoch, generation, slices.Clone(partitions)}
		return m.checkAssignment(s.member)
	case "late beat", "late commit":
		return m.deliverLate(c, s)
	case "beat":
		err := c.Heartbeat(m.now, s.member, mine.generation)
		if current {
			m.seen[s.member] = m.now
		}
		return m.compare(current, err, fmt.Sprintf("a heartbeat of %s in generation %d", s.member, mine.generation), member)
	case "leave":
		if member {
			delete(m.seen, s.member)
			m.epoch++
		}
		return c.Leave(m.now, s.member)
	}
	m.offset++
	owner := current && slices.Contains(mine.partitions, s.partition)
	err := c.Commit(m.now, s.member, mine.generation, s.partition, m.offset)
	if owner {
		m.seen[s.member], m.committed[s.partition] = m.now, m.offset
	}
	what := fmt.Sprintf("a commit by %s (generation %d, owner of %v) for partition %d", s.member, mine.generation, mine.partitions, s.partition)
	return m.compare(owner, err, what, member)
}

// deliverLate delivers a request that a member sent before it last rejoined, if it has.
func (m *groupModel) deliverLate(c Coordinator, s groupStep) error {
	generation, rejoined := m.previous[s.member]
	if !rejoined {
		return nil
	}

	var err error
	if s.what == "late beat" {
		err = c.Heartbeat(m.now, s.member, generation)
	} else {
		m.offset++
		err = c.Commit(m.now, s.member, generation, s.partition, m.offset)
	}
	if err == nil {
		err = fmt.Errorf("a request from generation %d was accepted, although %s has since joined "+
			"generation %d", generation, s.member, m.joined[s.member].generation)
		return ruleError{err, "compare the generation in the request with the current one"}
	}
	return nil
}

func (m *groupModel) compare(right bool, err error, what string, member bool) error {
	switch {
	case right && err != nil:
		return fmt.Errorf("%s is valid, but was rejected: %w", what, err)
	case !right && err == nil && !member:
		return fmt.Errorf("%s was accepted, but the sender is not a member", what)
	case !right && err == nil:
		return fmt.Errorf("%s was accepted, but the generation is stale or the partition belongs to another member", what)
	}
	return nil
}

// checkAssignment validates the generation and partitions that a member received from Join.
func (m *groupModel) checkAssignment(name string) error {
	mine := m.joined[name]
	if known, ok := m.generation[m.epoch]; ok && known != mine.generation {
		return fmt.Errorf("%s gets generation %d instead of %d, although the membership has not changed", name, mine.generation, known)
	} else if !ok && len(m.generation) > 0 && mine.generation <= m.highest {
		return fmt.Errorf("after a membership change %s gets generation %d, but generation %d was already used", name, mine.generation, m.highest)
	}
	m.generation[m.epoch] = mine.generation
	m.highest = mine.generation
	owner := map[int]string{}
	least, most, complete := m.partitions, 0, true
	for other := range m.seen {
		theirs := m.joined[other]
		if theirs.epoch != m.epoch {
			complete = false
			continue
		}
		least, most = min(least, len(theirs.partitions)), max(most, len(theirs.partitions))
		for _, p := range theirs.partitions {
			if p < 0 || p >= m.partitions {
				return fmt.Errorf("%s gets partition %d, but the topic has %d partitions", other, p, m.partitions)
			}
			if owner[p] != "" {
				return fmt.Errorf("in generation %d, partition %d belongs to %s and to %s", mine.generation, p, owner[p], other)
			}
			owner[p] = other
		}
	}
	switch {
	case complete && len(owner) < m.partitions:
		return fmt.Errorf("all %d members have joined generation %d, but only %d of %d partitions have an owner",
			len(m.seen), mine.generation, len(owner), m.partitions)
	case complete && most-least > 1:
		return errors.New("the assignment is unbalanced: one member has at least two partitions more than another")
	}
	return nil
}
