package trial

import (
	"fmt"
	"math"
	"slices"
	"time"

	"logbook/engine/lab/stage"
	"logbook/engine/replica"
	"logbook/tutorials/grade"
	"logbook/tutorials/plug"
)

// Truncation returns the trial of lesson 11, in which a follower that has diverged truncates by the given rule. The rule
// receives the epoch of each of the follower's records and the leader's response, and returns the new log end offset. A nil
// rule stands for the engine's own.
func Truncation(rule func(epochs []int, epoch, end int) int) Trial {
	t := Trial{rejoin: 80, epochs: true, failures: []schedule{
		{commit("DTW-ATL"), write("BOS-DCA"), killLeader, commit("LAX-SJC"), restart(1), catchUp(1), killLeader},
		// A follower truncates before it has learned of a commit, and is then elected (KIP-101).
		{commit("DTW-ATL"), write("ORD-LGA"), fetch(2), write("BOS-DCA"), fetch(3), killLeader, fetch(3), killLeader},
		// A follower's last record is from an epoch that its leader never saw (KIP-279).
		{commit("DTW-ATL"), write("BOS-DCA"), fetch(3), killLeader, write("LAX-SJC"), killLeader, restart(2), catchUp(2), killLeader},
		// More than one record has diverged.
		{commit("DTW-ATL"), write("BOS-DCA"), write("JFK-MIA"), killLeader, commit("LAX-SJC"), commit("SEA-SFO"), restart(1), catchUp(1), killLeader},
		// The leader names an epoch of which a follower in the ISR has no record.
		{
			commit("DTW-ATL"), killLeader, killLeader, restart(1), restart(2), catchUp(1), catchUp(2), write("ORD-LGA"), fetch(2), killLeader,
			write("BOS-DCA"), restart(3), catchUp(3), killLeader, fetch(3), killLeader,
		},
	}}
	if rule != nil {
		t.grade = func() error { return grade.Truncation(rule) }
		t.install = func(c *cluster, options *stage.Options) {
			options.Design.Machine = func(cfg replica.Config, log replica.Log, hw int64) replica.Machine {
				return &truncator{Machine: replica.New(cfg, log, hw), rule: rule, calls: &c.calls, log: log}
			}
		}
	}
	return t
}

// A truncator is a replica that truncates by a rule, and trusts the result.
//
// The engine's leader checks every fetch for divergence, so a follower that kept too much would never rejoin the ISR. Here, as
// in the lesson's byEpoch, recovery is over once the leader has named the follower's own last epoch, or the rule removes nothing.
type truncator struct {
	replica.Machine
	rule      func([]int, int, int) int
	calls     *callLog
	log       replica.Log
	request   replica.Message // the latest fetch request
	recovered *position       // where recovery ended
}

type position struct {
	leaderEpoch int32
	offset      int64
}

func (t *truncator) Assign(now time.Time, a replica.Assignment) []replica.Effect {
	return t.reviseRequests(t.Machine.Assign(now, a))
}

func (t *truncator) Tick(now time.Time) []replica.Effect {
	return t.reviseRequests(t.Machine.Tick(now))
}

func (t *truncator) Logged(now time.Time, log replica.Log, err error) []replica.Effect {
	t.log = log
	return t.reviseRequests(t.Machine.Logged(now, log, err))
}

func (t *truncator) Step(now time.Time, m replica.Message) []replica.Effect {
	if m.Kind == replica.Diverging {
		if m.Seq != t.request.Seq || m.LeaderEpoch != t.LeaderEpoch() {
			return nil
		}
		to := t.ask(m)
		if m.LastEpoch == t.request.LastEpoch || to == t.request.Offset {
			t.recovered = &position{m.LeaderEpoch, to}
		}
		m.LastEpoch, m.EpochEnd = math.MaxInt32, to // with this epoch, the engine truncates to EpochEnd
	}
	return t.reviseRequests(t.Machine.Step(now, m))
}

func (t *truncator) reviseRequests(effects []replica.Effect) []replica.Effect {
	for i, effect := range effects {
		send, ok := effect.(replica.Send)
		if !ok || send.Message.Kind != replica.Fetch {
			continue
		}
		if t.recovered != nil && *t.recovered == (position{send.Message.LeaderEpoch, send.Message.Offset}) {
			send.Message.LastEpoch = -1 // the leader then skips its divergence check
		}
		t.request, effects[i] = send.Message, send
	}
	return effects
}

func (t *truncator) ask(response replica.Message) int64 {
	epochs := make([]int, t.request.Offset)
	for _, e := range t.log.Epochs {
		for offset := e.Start; offset < t.request.Offset; offset++ {
			epochs[offset] = int(e.Epoch)
		}
	}
	epoch, end := int(response.LastEpoch), int(response.EpochEnd)
	call := fmt.Sprintf("truncateTo(%v, %d, %d)", epochs, epoch, end)
	to := plug.Call(call, func() int { return t.rule(slices.Clone(epochs), epoch, end) })
	if to < 0 || to > len(epochs) {
		plug.Stop("%s returned %d, but the new log end offset must be between 0 and the old one, %d", call, to, len(epochs))
	}
	t.calls.add(call, to, true)
	return int64(to)
}
