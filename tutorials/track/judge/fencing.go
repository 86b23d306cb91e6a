package judge

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

// A stale message does harm only if it arrives at just the right moment, which random scripts rarely hit. These checks
// deliver each kind at that moment.

// checkEpochs runs the checks on messages from another leader epoch, for step 10 and later.
func checkEpochs(t *testing.T, open NewReplica) {
	check(t, "fetches from other epochs are rejected", func() error { return checkFencing(open) })
	check(t, "records from an earlier epoch's leader are ignored", func() error { return checkLateRecords(open) })
}

// checkLateTruncations runs the checks on stale responses that report a divergence, for step 11 and later.
func checkLateTruncations(t *testing.T, open NewReplica) {
	check(t, "a divergence reported in an earlier epoch is ignored", func() error { return checkLateDivergence(open) })
	check(t, "a divergence that has been repaired is ignored", func() error { return checkDuplicateDivergence(open) })
}

func checkFencing(open NewReplica) error {
	r := open(0, nil)
	r.Lead(3, []int{0, 1})
	for epoch := range 5 {
		if _, err := r.Answer(Fetch{From: 1, Epoch: epoch}); epoch == 3 && err != nil {
			return fmt.Errorf("the leader of epoch 3 rejects a fetch from epoch 3: %w", err)
		} else if epoch != 3 && err == nil {
			return fmt.Errorf("the leader of epoch 3 accepts a fetch from epoch %d: either the request or the leader is stale", epoch)
		}
	}
	r.Follow(4, 1)
	if f, _ := r.Fetch(); f.Epoch != 4 {
		return fmt.Errorf("a follower in epoch 4 sends a fetch with epoch %d", f.Epoch)
	}
	if _, err := r.Answer(Fetch{From: 1, Epoch: 4}); err == nil {
		return errors.New("a follower serves a fetch request; only the leader may")
	}
	return nil
}

// respond returns the leader's response to the follower's next request, without delivering it.
func respond(leader, follower Replica) (Answer, error) {
	f, _ := follower.Fetch()
	a, err := leader.Answer(f)
	if err != nil {
		return a, fmt.Errorf("the leader rejects the fetch %+v from its own epoch: %w", f, err)
	}
	a.Entries = slices.Clone(a.Entries)
	return a, nil
}

// checkIgnoredAfterElection holds back a response from epoch 2 until replica 1, which starts with the given log, has a role
// in epoch 3.
func checkIgnoredAfterElection(open NewReplica, leaderLog, log []Entry, harm string) error {
	for _, role := range []string{"follower", "leader"} {
		old, r := open(0, slices.Clone(leaderLog)), open(1, slices.Clone(log))
		old.Lead(2, []int{0, 1, 2})
		r.Follow(2, 0)
		late, err := respond(old, r)
		if err != nil {
			return err
		}
		if role == "leader" {
			r.Lead(3, []int{1, 2})
		} else {
			r.Follow(3, 2)
		}
		r.Apply(late)
		if !slices.Equal(r.Log(), log) {
			return fmt.Errorf("a response from epoch 2 reaches a %s in epoch 3, and changes its log from %v to %v: %s; check a.To.Epoch",
				role, log, r.Log(), harm)
		}
	}
	return nil
}

func checkLateRecords(open NewReplica) error {
	return checkIgnoredAfterElection(open, []Entry{{1, "v1"}}, nil, "the leader of epoch 3 never had that record")
}

func checkLateDivergence(open NewReplica) error {
	return checkIgnoredAfterElection(open, nil, []Entry{{1, "v1"}}, "that record may have been committed in epoch 3")
}

// checkDuplicateDivergence delivers a response again once the follower is back at the same offset, in the same epoch.
func checkDuplicateDivergence(open NewReplica) error {
	want := []Entry{{1, "v1"}, {2, "v3"}}
	leader, follower := open(0, slices.Clone(want)), open(1, []Entry{{1, "v1"}, {1, "v2"}})
	leader.Lead(2, []int{0, 1})
	follower.Follow(2, 0)
	var responses []Answer
	for range 5 {
		a, err := respond(leader, follower)
		if err != nil {
			return err
		}
		responses = append(responses, a)
		follower.Apply(a)
	}
	if !slices.Equal(follower.Log(), want) {
		return fmt.Errorf("the leader has %v, but after five fetches a follower that had v2 at offset 1 has %v", want, follower.Log())
	}
	follower.Apply(responses[0])
	if !slices.Equal(follower.Log(), want) {
		return errors.New("a follower truncates v2 and fetches v3, which is committed. Then a duplicate of the first response arrives, " +
			"and it deletes v3; check a.To.LastEpoch")
	}
	return nil
}
