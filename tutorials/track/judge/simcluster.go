package judge

import (
	"cmp"
	"fmt"
	"slices"
)

// A simCluster simulates a controller and the network around three replicas under test.
type simCluster struct {
	open        NewReplica
	alive       [3]Replica // nil while the replica is down
	logs        [3][]Entry // the logs of replicas that are down
	incarnation [3]int
	views       [3]leaderView
	epoch       int
	leader      int
	inSync      []int
	fetches     []envelope[Fetch]
	answers     []envelope[Answer]
	committed   []Entry
	// truncates makes the cluster repair diverged logs itself, for the steps before the reader implements truncation.
	truncates bool
	// expandsISR lets followers rejoin the ISR. It is false for the steps before the reader implements InSync.
	expandsISR bool
	written    int
	appendErr  error // a wrong result of the latest write
}

// A leaderView is what the controller has told a replica since it last started. Epoch 0 means nothing yet.
type leaderView struct{ epoch, leader int }

// An envelope is a message in flight. It is dropped if its recipient restarts first.
type envelope[M any] struct {
	message M
	to      int
	life    int
	again   bool
}

// newSimCluster returns a cluster for scripts with the given kinds of events.
func newSimCluster(open NewReplica, kinds []string) *simCluster {
	t := &simCluster{open: open, inSync: []int{0, 1, 2}}
	t.truncates = !slices.Contains(kinds, "crash") // truncation and crashes both arrive in step 11
	t.expandsISR = slices.Contains(kinds, "admit")
	for r := range t.alive {
		t.alive[r] = open(r, nil)
	}
	t.elect(0)
	t.notify(1)
	t.notify(2)
	return t
}

func (t *simCluster) run(script []replicaStep) error {
	for _, s := range script {
		t.step(s)
		if err := cmp.Or(t.appendErr, t.check()); err != nil {
			return err
		}
	}
	return t.finish()
}

// take removes and returns message i, modulo the number in flight.
func take[M any](from *[]envelope[M], i int) (m envelope[M], ok bool) {
	if len(*from) == 0 {
		return m, false
	}
	i %= len(*from)
	m = (*from)[i]
	*from = slices.Delete(*from, i, i+1)
	return m, true
}

func (t *simCluster) step(s replicaStep) {
	r := t.alive[s.r]
	switch s.what {
	case "append":
		if r != nil && t.views[s.r].epoch > 0 && t.views[s.r].leader == s.r {
			t.appendErr = t.write(r)
		}
	case "copy":
		if t.fetch(s.r) && t.answer(len(t.fetches)-1) {
			t.apply(len(t.answers)-1, false)
		}
	case "fetch":
		t.fetch(s.r)
	case "answer":
		t.answer(s.i)
	case "apply":
		t.apply(s.i, false)
	case "again":
		t.apply(s.i, true)
	case "lose":
		if s.i%2 == 0 {
			take(&t.fetches, s.i/2)
		} else {
			take(&t.answers, s.i/2)
		}
	case "elect":
		t.elect(s.r)
	case "tell":
		t.notify(s.r)
	case "crash":
		if r != nil {
			t.logs[s.r], t.alive[s.r], t.views[s.r] = slices.Clone(r.Log()), nil, leaderView{}
			t.incarnation[s.r]++
		}
	case "restart":
		if r == nil {
			t.alive[s.r] = t.open(s.r, slices.Clone(t.logs[s.r]))
		}
	case "shrink":
		if i := slices.Index(t.inSync, s.r); i >= 0 && s.r != t.leader && t.leads(t.leader) {
			t.inSync = slices.Delete(slices.Clone(t.inSync), i, i+1)
			t.alive[t.leader].InSync(t.epoch, slices.Clone(t.inSync))
		}
	case "admit":
		if t.expandsISR && r != nil && t.views[s.r] == (leaderView{t.epoch, t.leader}) && t.leads(t.leader) &&
			!slices.Contains(t.inSync, s.r) && slices.Equal(r.Log(), t.alive[t.leader].Log()) {
			t.inSync = append(slices.Clone(t.inSync), s.r)
			t.alive[t.leader].InSync(t.epoch, slices.Clone(t.inSync))
		}
	}
}

// write appends a record on a replica that has been told to lead.
func (t *simCluster) write(r Replica) error {
	t.written++
	value := fmt.Sprint("v", t.written)

	offset, err := r.Append(value)
	if err != nil {
		return fmt.Errorf("a leader rejects a write: %w", err)
	}
	if log := r.Log(); offset < 0 || offset != len(log)-1 || log[offset].Value != value {
		return fmt.Errorf("Append(%q) returns offset %d, but the log is %v", value, offset, log)
	}
	return nil
}

// leads reports whether a replica is the leader, and knows it.
func (t *simCluster) leads(r int) bool {
	return r == t.leader && t.alive[r] != nil && t.views[r] == leaderView{t.epoch, r}
}

// elect makes r the leader if it is alive and in the ISR, and removes dead replicas from the ISR.
func (t *simCluster) elect(r int) {
	if t.alive[r] == nil || !slices.Contains(t.inSync, r) {
		return
	}
	t.inSync = slices.DeleteFunc(slices.Clone(t.inSync), func(x int) bool { return t.alive[x] == nil })
	t.epoch++
	t.leader = r
	t.notify(r)
}

func (t *simCluster) notify(r int) {
	now := leaderView{t.epoch, t.leader}
	if t.alive[r] == nil || t.views[r] == now {
		return
	}
	t.views[r] = now
	if r == t.leader {
		t.alive[r].Lead(t.epoch, slices.Clone(t.inSync))
	} else {
		if t.truncates {
			t.truncate(r)
		}
		t.alive[r].Follow(t.epoch, t.leader)
	}
}

// truncate replaces a diverged replica with one that has only the records it shares with the leader.
func (t *simCluster) truncate(r int) {
	log, leader := t.alive[r].Log(), t.alive[t.leader].Log()
	for offset, entry := range log {
		if offset >= len(leader) || entry != leader[offset] {
			t.alive[r] = t.open(r, slices.Clone(log[:offset]))
			return
		}
	}
}

func (t *simCluster) fetch(r int) bool {
	if t.alive[r] == nil || t.views[r].epoch == 0 {
		return false
	}
	f, follows := t.alive[r].Fetch()
	if !follows {
		return false
	}
	to := t.views[r].leader
	t.fetches = append(t.fetches, envelope[Fetch]{message: f, to: to, life: t.incarnation[to]})
	return true
}

func (t *simCluster) answer(i int) bool {
	m, ok := take(&t.fetches, i)
	if !ok || t.alive[m.to] == nil || t.incarnation[m.to] != m.life {
		return false
	}
	a, err := t.alive[m.to].Answer(m.message)
	if err != nil {
		return false
	}
	a.Entries = slices.Clone(a.Entries)
	t.answers = append(t.answers, envelope[Answer]{message: a, to: m.message.From, life: t.incarnation[m.message.From]})
	return true
}

func (t *simCluster) apply(i int, again bool) {
	m, ok := take(&t.answers, i)
	if !ok || t.alive[m.to] == nil || t.incarnation[m.to] != m.life {
		return
	}
	t.alive[m.to].Apply(m.message)
	if again && !m.again {
		m.again = true
		t.answers = append(t.answers, m)
	}
}

// check verifies the safety invariants. A record counts as committed once it is below any leader's high watermark.
func (t *simCluster) check() error {
	for r, x := range t.alive {
		if x == nil {
			continue
		}
		log, hw := x.Log(), x.HighWatermark()
		if hw < 0 || hw > len(log) {
			return fmt.Errorf("the high watermark of replica %d is %d, but its log has %d records", r, hw, len(log))
		}
		if t.views[r].epoch > 0 && t.views[r].leader == r && hw > len(t.committed) {
			t.committed = append(t.committed, log[len(t.committed):hw]...)
		}
	}
	for r, x := range t.alive {
		if x == nil {
			continue
		}
		for o, e := range x.Log()[:x.HighWatermark()] {
			if o >= len(t.committed) {
				return fmt.Errorf("follower %d has %v at offset %d below its high watermark, but no leader has committed it", r, e, o)
			}
			if t.committed[o] != e {
				return fmt.Errorf("at offset %d, %v was committed, but replica %d has %v below its high watermark", o, t.committed[o], r, e)
			}
		}
	}
	for _, r := range t.inSync {
		log := t.logs[r]
		if t.alive[r] != nil {
			log = t.alive[r].Log()
		}
		for o, want := range t.committed {
			if r != t.leader && (o >= len(log) || log[o] != want) {
				return fmt.Errorf("%v at offset %d was committed, but replica %d is in the ISR and lacks it", want, o, r)
			}
		}
	}
	if !t.leads(t.leader) {
		return nil
	}
	log := t.alive[t.leader].Log()
	for o, want := range t.committed {
		switch {
		case o >= len(log):
			return fmt.Errorf("%v at offset %d was committed and is lost: the log of the leader, replica %d, ends at %d", want, o, t.leader, len(log))
		case log[o] != want:
			return fmt.Errorf("%v at offset %d was committed and is lost: the leader, replica %d, has %v there", want, o, t.leader, log[o])
		}
	}
	return nil
}

// needsRound reports whether the given replicas should fetch again. The argument few is the minimum
// number of rounds. Until they all have the leader's log and it is committed, they get one more for
// each record ever written, since a response may copy or truncate just one.
func (t *simCluster) needsRound(rounds, few int, replicas ...int) bool {
	if rounds < few || rounds >= few+t.written {
		return rounds < few
	}

	leader := t.alive[t.leader]
	differs := func(r int) bool { return !slices.Equal(t.alive[r].Log(), leader.Log()) }
	return leader.HighWatermark() < len(leader.Log()) || slices.ContainsFunc(replicas, differs)
}

// checkProgress verifies that fetches by the ISR alone commit the leader's whole log. It does nothing unless every
// member of the ISR knows the current leader and epoch.
func (t *simCluster) checkProgress() error {
	if !t.leads(t.leader) {
		return nil
	}
	for _, r := range t.inSync {
		if t.views[r] != (leaderView{t.epoch, t.leader}) {
			return nil
		}
	}
	for n := 0; t.needsRound(n, 5, t.inSync...); n++ {
		for _, r := range t.inSync {
			t.step(replicaStep{what: "copy", r: r})
		}
	}
	if x := t.alive[t.leader]; x.HighWatermark() != len(x.Log()) {
		return fmt.Errorf("the whole ISR has fetched all %d records, but the high watermark of leader %d stays at %d", len(x.Log()), t.leader, x.HighWatermark())
	}
	return t.check()
}

// finish ends all faults. The replicas must then converge on one fully committed log.
func (t *simCluster) finish() error {
	if err := t.checkConvergence(); err != nil {
		return convergenceError{err}
	}
	return nil
}

// A convergenceError is a failure found after the script, once all faults have ended.
type convergenceError struct{ error }

func (c convergenceError) Unwrap() error { return c.error }

// After describes the implicit last step of the script.
func (convergenceError) After() string {
	return "the network heals, dead replicas restart, the controller holds an election and tells everyone, and all followers fetch"
}

func (t *simCluster) checkConvergence() error {
	t.fetches, t.answers = nil, nil
	if err := t.checkProgress(); err != nil {
		return err
	}
	for r := range t.alive {
		t.step(replicaStep{what: "restart", r: r})
	}
	t.elect(t.inSync[0])
	for r := range t.alive {
		t.notify(r)
	}
	rounds := 0
	for ; t.needsRound(rounds, 12, 0, 1, 2); rounds++ {
		for r := range t.alive {
			t.step(replicaStep{what: "copy", r: r})
			t.step(replicaStep{what: "admit", r: r})
			if err := t.check(); err != nil {
				return err
			}
		}
	}
	leader := t.alive[t.leader]
	for r, x := range t.alive {
		if !slices.Equal(x.Log(), leader.Log()) {
			return fmt.Errorf("the logs do not converge: after %d fetches replica %d has %v, but leader %d has %v", rounds, r, x.Log(), t.leader, leader.Log())
		}
	}
	if hw := leader.HighWatermark(); hw != len(leader.Log()) {
		return fmt.Errorf("all replicas hold the same %d records, but the leader's high watermark stays at %d", len(leader.Log()), hw)
	}
	for r, x := range t.alive {
		t.step(replicaStep{what: "copy", r: r})
		if x.HighWatermark() != leader.HighWatermark() {
			return fmt.Errorf("follower %d never learns the high watermark: it stays at %d, while the leader's is %d", r, x.HighWatermark(), leader.HighWatermark())
		}
	}
	return nil
}
