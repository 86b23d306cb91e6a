package judge

import (
	"errors"
	"fmt"
	"slices"
)

const ruleDivergence = "truncation can take several rounds. Until the offset and last epoch of " +
	"a fetch match the leader's log, it must not raise either side's high watermark"

// A logPair is the logs of two replicas that took turns to lead, and copied nothing meanwhile.
type logPair struct{ leader, follower []Entry }

// checkDivergences repairs every such pair of up to five epochs, the shortest first.
func checkDivergences(open NewReplica) error {
	shared := []Entry{{1, "v"}}
	pairs := []logPair{{}, {shared, shared}}
	for epoch := 1; epoch <= 5; epoch++ {
		var longer []logPair
		for _, p := range pairs {
			longer = append(longer, p.extensions(epoch)...)
		}
		pairs = longer

		for _, p := range pairs {
			for _, inSync := range [][]int{{0, 1}, {0}} {
				if err := p.checkRepair(open, epoch+1, inSync); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// extensions returns the pairs in which either replica has written in one more epoch.
func (p logPair) extensions(epoch int) (pairs []logPair) {
	written := []Entry{{epoch, "a"}, {epoch, "b"}}
	if epoch > 3 {
		written = written[:1] // to keep the pairs few
	}

	for n := range written {
		pairs = append(pairs,
			logPair{slices.Concat(p.leader, written[:n+1]), p.follower},
			logPair{p.leader, slices.Concat(p.follower, written[:n+1])})
	}
	return pairs
}

func (p logPair) checkRepair(open NewReplica, epoch int, inSync []int) error {
	s := story{rule: ruleDivergence}
	s.tell(fmt.Sprintf("replica 0 has %v, and leads with the ISR %v", p.leader, inSync))
	s.tell(fmt.Sprintf("replica 1 has %v, and follows", p.follower))

	leader := open(0, slices.Clone(p.leader))
	leader.Lead(epoch, slices.Clone(inSync))
	follower := open(1, slices.Clone(p.follower))
	follower.Follow(epoch, 0)

	for range len(p.leader) + len(p.follower) + 2 {
		before := slices.Clone(follower.Log())
		a, err := respond(leader, follower)
		if err != nil {
			return s.verdict(err)
		}
		follower.Apply(a)

		log := follower.Log()
		if !slices.Equal(log, before) {
			s.tell(fmt.Sprint("replica 1 fetches, and then has ", log))
		}
		if hw := follower.HighWatermark(); hw > len(log) {
			s.rule = "a follower's high watermark must not exceed its own log end offset"
			return s.verdict(fmt.Errorf("the high watermark of replica 1 is %d", hw))
		}
		for id, r := range []Replica{leader, follower} {
			bound := id == 1 || len(inSync) == 2 // a leader that is alone commits its whole log
			if n := sharedPrefix(log, p.leader); bound && r.HighWatermark() > n {
				return s.verdict(fmt.Errorf("after a fetch, the high watermark of replica %d is %d, "+
					"but the logs differ at offset %d", id, r.HighWatermark(), n))
			}
		}
		if slices.Equal(log, p.leader) {
			return nil
		}
	}

	s.rule = "truncate to where DivergedEpoch ends, in the leader's log or in your own, " +
		"whichever is earlier, and as often as the leader reports a divergence"
	return s.verdict(errors.New("the logs do not converge, however often replica 1 fetches"))
}

// sharedPrefix returns the first offset at which two logs differ or one of them ends.
func sharedPrefix(a, b []Entry) int {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}
