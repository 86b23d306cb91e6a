package trial

import (
	"fmt"
	"slices"

	"logbook/engine/lab/stage"
	"logbook/engine/replica"
	"logbook/tutorials/grade"
	"logbook/tutorials/plug"
)

// Election returns the trial of lesson 10, in which the controller elects leaders by the given rule. The rule returns a
// broker ID, or 0 for no leader. A nil rule stands for the engine's own.
func Election(rule func([]grade.Candidate) int) Trial {
	t := Trial{rejoin: 30, epochs: true, failures: []schedule{
		{commit("DTW-ATL"), write("BOS-DCA"), write("JFK-MIA"), killLeader, commit("LAX-SJC"), restart(1), killLeader},
		{commit("DTW-ATL"), kill(3), commit("SEA-SFO"), restart(3), killLeader, killLeader},                      // the whole ISR is down
		{commit("DTW-ATL"), write("BOS-DCA"), killLeader, commit("LAX-SJC"), restart(1), killLeader, killLeader}, // and the other log is as long
		{killLeader, commit("DTW-ATL")}, // all logs are empty
	}}
	if rule != nil {
		t.grade = func() error { return grade.Election(rule) }
		t.install = func(c *cluster, options *stage.Options) {
			e := &elector{cluster: c, rule: rule, history: map[int64]replica.Assignment{}}
			options.Design.Amend = e.amend
			// The controller then holds an election whenever any replica is up, and leaves it to the rule to refuse.
			options.Settings = map[string]string{"unclean.leader.election.enable": "true"}
		}
	}
	return t
}

// An elector replaces the winner of each of the controller's elections with the choice of a rule.
type elector struct {
	cluster *cluster
	rule    func([]grade.Candidate) int
	history map[int64]replica.Assignment // the controller's decisions, by version
}

func (e *elector) amend(next replica.Assignment) replica.Assignment {
	old, known := e.history[next.Version-1]
	handover := next.Leader != replica.None && slices.Contains(next.ISR, old.Leader) // from a live leader to the preferred one
	if known && next.LeaderEpoch > old.LeaderEpoch && !handover {
		next.Leader, next.ISR, next.UncleanEpoch = e.ask(old), slices.Clone(old.ISR), old.UncleanEpoch
		switch {
		case next.Leader == replica.None:
		case slices.Contains(old.ISR, next.Leader):
			next.ISR = slices.DeleteFunc(next.ISR, func(id replica.BrokerID) bool { return !e.cluster.Up(id) })
		default:
			next.ISR, next.UncleanEpoch = []replica.BrokerID{next.Leader}, next.LeaderEpoch
		}
	}
	e.history[next.Version] = next.Clone()
	return next
}

func (e *elector) ask(a replica.Assignment) replica.BrokerID {
	var candidates []grade.Candidate
	for _, id := range a.Replicas {
		candidates = append(candidates, grade.Candidate{
			ID: int(id), Alive: e.cluster.Up(id), InSync: slices.Contains(a.ISR, id), LogEndOffset: len(e.cluster.Held(id, flights)),
		})
	}
	call := fmt.Sprintf("chooseLeader(%+v)", candidates)
	id := plug.Call(call, func() int { return e.rule(slices.Clone(candidates)) })
	switch i := slices.IndexFunc(candidates, func(c grade.Candidate) bool { return c.ID == id }); {
	case id == 0:
	case i < 0:
		plug.Stop("%s returned %d, which is not the ID of a candidate; return an ID, or 0 for no leader", call, id)
	case !candidates[i].Alive:
		plug.Stop("%s returned %d, but that broker is down", call, id)
	}
	e.cluster.calls.add(call, id, id != 0) // after a refusal, the controller keeps asking
	return replica.BrokerID(id)
}
