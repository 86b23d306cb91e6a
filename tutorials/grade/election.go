package grade

import (
	"fmt"
	"slices"
	"strings"
)

// A Candidate describes a replica at the time of an election.
type Candidate struct {
	ID           int
	Alive        bool
	InSync       bool // it is in the ISR
	LogEndOffset int
}

// A candidateState is a replica with its log, which the answer does not get to see.
type candidateState struct {
	alive, inSync bool
	log           []string
}

// Election grades lesson 10. choose must return the ID of a live replica that has every committed record,
// and may return 0 only if there is none.
func Election(choose func([]Candidate) int) error {
	for _, committed := range [][]string{{"DTW-ATL", "LAX-SJC"}, {}} {
		var states []candidateState
		for _, alive := range []bool{false, true} {
			states = append(states, candidateState{alive, true, committed}, candidateState{alive, true, append(slices.Clone(committed), "SEA-SFO")})
			if len(committed) > 0 {
				stale := []string{"DTW-ATL", "BOS-DCA", "JFK-MIA", "ORD-LGA"}
				for end := range stale {
					states = append(states, candidateState{alive, false, stale[:end+1]})
				}
			}
		}
		for _, ids := range [][]int{{1, 2, 3}, {5, 2}, {4, 6, 1, 3}} {
			for _, replicas := range tuplesOf(states, len(ids)) {
				if !slices.ContainsFunc(replicas, func(r candidateState) bool { return r.inSync && !r.alive }) {
					continue // an election needs a dead ISR member: the old leader
				}
				if err := checkElection(choose, ids, replicas, committed); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func checkElection(choose func([]Candidate) int, ids []int, replicas []candidateState, committed []string) (err error) {
	var last lastCall
	defer last.catch(&err)

	var candidates []Candidate
	for i, r := range replicas {
		candidates = append(candidates, Candidate{ids[i], r.alive, r.inSync, len(r.log)})
	}
	safe := func(r candidateState) bool {
		return r.alive && len(r.log) >= len(committed) && slices.Equal(r.log[:len(committed)], committed)
	}
	last.trace("chooseLeader(%+v)", candidates)
	id := choose(slices.Clone(candidates))
	var problem string
	switch i := slices.Index(ids, id); {
	case id == 0 && !slices.ContainsFunc(replicas, safe), i >= 0 && safe(replicas[i]):
		return nil
	case id == 0:
		problem = "so the partition stays offline although there is a safe choice"
	case i < 0:
		problem = "which is not the ID of a replica"
	case !replicas[i].alive:
		problem = "but that broker is down"
	default:
		problem = fmt.Sprintf("and the committed record %s is lost", committed[len(committed)-1])
	}
	var table strings.Builder
	for i, r := range replicas {
		fmt.Fprintf(&table, "\n  broker %d  Alive: %-5v  InSync: %-5v  log: %v", ids[i], r.alive, r.inSync, r.log)
	}
	return fmt.Errorf("you returned %d, %s:%s", id, problem, table.String())
}
