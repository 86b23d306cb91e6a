package judge

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Entry is a record as a replica holds it, with the leader epoch in which it was written.
type Entry struct {
	Epoch int
	Value string
}

func (e Entry) String() string { return fmt.Sprintf("%s (epoch %d)", e.Value, e.Epoch) }

// Fetch is a follower's fetch request.
type Fetch struct {
	From      int
	Epoch     int // the follower's current leader epoch
	Offset    int // the follower's log end offset
	LastEpoch int // the epoch of its last record, or 0 if its log is empty
}

// Answer is the leader's fetch response.
type Answer struct {
	To            Fetch // the request
	Entries       []Entry
	HighWatermark int
	// Diverged reports that the follower has records that the leader lacks. DivergedEpoch is then the latest epoch in the
	// leader's log that is not after the request's LastEpoch (0 if there is none), and DivergedEnd is the offset after
	// its last record.
	Diverged                   bool
	DivergedEpoch, DivergedEnd int
}

// Replica is the replica that lessons 09 to 11 build. Changes to its log count as durable immediately.
type Replica interface {
	Lead(epoch int, inSync []int)
	Follow(epoch, leader int)
	InSync(epoch int, inSync []int)
	Append(value string) (offset int, err error)
	Fetch() (f Fetch, follows bool)
	Answer(f Fetch) (Answer, error)
	Apply(a Answer)
	HighWatermark() int
	Log() []Entry
}

// NewReplica creates a replica with the log that survived its last crash, if any.
type NewReplica func(id int, log []Entry) Replica

// A replicaStep is one event in the script of a three-replica cluster.
type replicaStep struct {
	what string
	r    int // replica ID
	i    int // selects one of the messages in flight
}

func (s replicaStep) String() string {
	words := map[string]string{
		"append":  "a record is written to replica %d",
		"copy":    "replica %d fetches and receives the response",
		"fetch":   "replica %d sends a fetch request",
		"answer":  "a fetch request arrives",
		"apply":   "a response arrives",
		"again":   "a response arrives, and a duplicate stays in flight",
		"lose":    "a message is lost",
		"elect":   "the controller elects replica %d, and does not tell the others yet",
		"tell":    "the controller tells replica %d who leads",
		"crash":   "replica %d is killed",
		"restart": "replica %d restarts",
		"shrink":  "replica %d is removed from the ISR",
		"admit":   "replica %d rejoins the ISR, if it has caught up",
	}[s.what]
	return strings.ReplaceAll(words, "%d", strconv.Itoa(s.r))
}

// The kinds of events in each build step. Repeating a kind makes it more likely.
var (
	replicationSteps = []string{"append", "append", "copy", "copy", "fetch", "answer", "apply", "again", "lose"}
	failoverSteps    = append(slices.Clone(replicationSteps), "elect", "tell", "tell")
	recoverySteps    = append(slices.Clone(failoverSteps), "crash", "restart", "restart", "tell")
	isrSteps         = append(slices.Clone(recoverySteps), "shrink", "admit", "admit")
)

// ReplicaCopies grades lesson 09: one leader, two followers, and a network that loses, duplicates and delays messages.
// The first check needs only New, Lead and Append, and the second needs no high watermark.
func ReplicaCopies(t *testing.T, open NewReplica) {
	open = open.traced()
	check(t, "a leader gives its records the offsets 0 and 1", func() error {
		_, err := newLeader(open)
		return err
	})
	check(t, "a follower copies them", func() error { return checkCopy(open) })
	check(t, "only the leader accepts writes", func() error { return checkRoles(open) })
	check(t, "the high watermark never moves back", func() error { return checkLateFetch(open) })
	check(t, "the leader waits only for its ISR", func() error { return checkSmallISR(open) })
	simulate(t, "committed records are on every replica", open, replicationSteps)
}

// ReplicaFailsOver grades lesson 10: leaders change, and the old one may not know. The grader truncates diverged logs itself.
func ReplicaFailsOver(t *testing.T, open NewReplica) {
	open = open.traced()
	checkEpochs(t, open)
	simulate(t, "committed records survive a leader change", open, failoverSteps)
}

// ReplicaRecovers grades lesson 11: replicas crash and return with diverged logs.
func ReplicaRecovers(t *testing.T, open NewReplica) {
	open = open.traced()
	check(t, "records and fetch requests carry their epochs", func() error { return checkEpochStamps(open) })
	checkEpochs(t, open)
	checkLateTruncations(t, open)
	check(t, "truncation may take several rounds", func() error { return checkDivergences(open) })
	simulate(t, "diverged replicas converge on the leader's log", open, recoverySteps)
}

// ReplicaShrinks grades step 13, the bonus step of lesson 11: the ISR shrinks and expands.
func ReplicaShrinks(t *testing.T, open NewReplica) {
	open = open.traced()
	checkEpochs(t, open)
	checkLateTruncations(t, open)
	check(t, "truncation may take several rounds", func() error { return checkDivergences(open) })
	check(t, "the leader waits for a new ISR member", func() error { return checkJoinBehind(open) })
	simulate(t, "the high watermark follows the current ISR", open, isrSteps)
}

func simulate(t *testing.T, name string, open NewReplica, kinds []string) {
	check(t, name, func() error {
		return runScripts(6000, drawFrom(kinds), func(script []replicaStep) error { return newSimCluster(open, kinds).run(script) })
	})
	check(t, "a follower that is far behind catches up", func() error {
		return checkBacklog(open, kinds)
	})
}

// checkBacklog writes more records than random scripts do, before any follower fetches.
func checkBacklog(open NewReplica, kinds []string) error {
	const records = 300
	var script []replicaStep
	if slices.Contains(kinds, "shrink") {
		script = append(script, replicaStep{what: "shrink", r: 2})
	}
	for _, s := range []replicaStep{{what: "append"}, {what: "copy", r: 1}, {what: "copy", r: 2}} {
		script = append(script, slices.Repeat([]replicaStep{s}, records)...)
	}

	if err := newSimCluster(open, kinds).run(script); err != nil {
		return fmt.Errorf("after %d writes, replicas 1 and 2 fetch in turn: %w", records, err)
	}
	return nil
}

// drawFrom returns a generator of random events of the given kinds.
func drawFrom(kinds []string) func(*rand.Rand) replicaStep {
	return func(rng *rand.Rand) replicaStep {
		return replicaStep{kinds[rng.IntN(len(kinds))], rng.IntN(3), rng.IntN(100)}
	}
}

// newLeader returns a leader in epoch 1 with two records and one follower in its ISR.
func newLeader(open NewReplica) (Replica, error) {
	r := open(0, nil)
	r.Lead(1, []int{0, 1})
	for i, value := range []string{"v1", "v2"} {
		if offset, err := r.Append(value); err != nil || offset != i {
			return nil, fmt.Errorf("a leader's record %d gets offset %d, error %v", i, offset, err)
		}
	}
	return r, nil
}

// checkCopy verifies that an empty follower can fetch the leader's records.
func checkCopy(open NewReplica) error {
	leader, err := newLeader(open)
	if err != nil {
		return err
	}
	follower := open(1, nil)
	follower.Follow(1, 0)
	f, follows := follower.Fetch()
	if !follows || f.From != 1 || f.Offset != 0 {
		return fmt.Errorf("on replica 1, an empty follower, Fetch returns %+v and %t; want From 1, Offset 0 and true", f, follows)
	}
	a, err := leader.Answer(f)
	if err != nil {
		return fmt.Errorf("the leader rejects the follower's first fetch: %w", err)
	}
	follower.Apply(a)
	if len(follower.Log()) == 1 { // the leader may answer with one record at a time
		if f, _ = follower.Fetch(); f.Offset == 1 {
			if a, err = leader.Answer(f); err != nil {
				return fmt.Errorf("the leader rejects the follower's second fetch: %w", err)
			}
			follower.Apply(a)
		}
	}
	if log := follower.Log(); len(log) != 2 || log[0].Value != "v1" || log[1].Value != "v2" {
		return fmt.Errorf("the leader has v1 and v2 and responds %+v, but then the follower has %v", a, log)
	}
	return nil
}

func checkRoles(open NewReplica) error {
	r := open(0, nil)
	if _, err := r.Append("v"); err == nil {
		return errors.New("a replica accepts a write before Lead was called")
	}
	r.Lead(1, []int{0, 1})
	if offset, err := r.Append("v"); err != nil || offset != 0 {
		return fmt.Errorf("a leader's first record gets offset %d, error %v", offset, err)
	}
	if r.HighWatermark() != 0 {
		return fmt.Errorf("the high watermark is %d, although the follower has fetched nothing", r.HighWatermark())
	}
	r.Follow(2, 1)
	if _, err := r.Append("w"); err == nil {
		return errors.New("a follower accepts a write")
	}
	f, follows := r.Fetch()
	if !follows || f.From != 0 || f.Offset != 1 {
		return fmt.Errorf("on replica 0, a follower with one record, Fetch returns %+v and %t; want From 0, Offset 1 and true", f, follows)
	}
	return nil
}

// checkLateFetch delivers two fetch requests in the wrong order.
func checkLateFetch(open NewReplica) error {
	leader, err := newLeader(open)
	if err != nil {
		return err
	}
	for _, offset := range []int{2, 1} {
		follower := open(1, slices.Clone(leader.Log()[:offset]))
		follower.Follow(1, 0)
		f, _ := follower.Fetch()
		_, _ = leader.Answer(f) // it may reject the late one
	}
	if hw := leader.HighWatermark(); hw != 2 {
		return fmt.Errorf("the only follower fetched from offset 2, then its delayed fetch from offset 1 arrived: the high watermark is %d, want 2", hw)
	}
	return nil
}

func checkEpochStamps(open NewReplica) error {
	r, err := newLeader(open)
	if err != nil {
		return err
	}
	if want := []Entry{{1, "v1"}, {1, "v2"}}; !slices.Equal(r.Log(), want) {
		return fmt.Errorf("the leader of epoch 1 stores %v, want %v", r.Log(), want)
	}
	r.Follow(2, 1)
	if f, _ := r.Fetch(); f.LastEpoch != 1 {
		return fmt.Errorf("a follower whose last record is from epoch 1 sends LastEpoch %d", f.LastEpoch)
	}
	return nil
}
