package trial

import (
	"fmt"
	"slices"
	"time"

	"logbook/engine/lab/stage"
	"logbook/engine/replica"
	"logbook/tutorials/grade"
	"logbook/tutorials/plug"
)

// HighWatermark returns the trial of lesson 09, in which leaders commit records by the given rule. The rule receives the log
// end offsets of the ISR, the leader's first. A nil rule stands for the engine's own.
func HighWatermark(rule func(ends []int) int) Trial {
	t := Trial{rejoin: 80, failures: []schedule{
		{commit("DTW-ATL"), write("ORD-LGA"), catchUp(3), killLeader, resend},
		{commit("DTW-ATL"), write("ORD-LGA"), write("BOS-DCA"), catchUp(3), killLeader}, // a wider gap
		{commit("DTW-ATL"), write("ORD-LGA"), catchUp(2), killLeader, killLeader},       // the other follower is behind
		{write("DTW-ATL"), catchUp(3), killLeader},                                      // a follower has nothing
		{commit("DTW-ATL"), kill(3), write("ORD-LGA"), killLeader, commit("BOS-DCA")},   // smaller ISRs
	}}
	if rule != nil {
		t.grade = func() error { return grade.HighWatermark(rule) }
		t.install = func(c *cluster, options *stage.Options) {
			options.Design.Machine = func(cfg replica.Config, log replica.Log, hw int64) replica.Machine {
				return &committer{Machine: replica.New(cfg, log, hw), rule: rule, calls: &c.calls}
			}
		}
	}
	return t
}

// A committer is a replica that, while it leads, takes its high watermark from a rule. That high watermark decides what
// consumers read, what followers are told, and when a write is acknowledged.
type committer struct {
	replica.Machine
	rule   func([]int) int
	calls  *callLog
	hw     int64
	writes []replica.Write // not acknowledged yet
}

func (c *committer) Assign(now time.Time, a replica.Assignment) []replica.Effect {
	return c.commit(c.Machine.Assign(now, a))
}

func (c *committer) Step(now time.Time, m replica.Message) []replica.Effect {
	return c.commit(c.Machine.Step(now, m))
}

func (c *committer) Tick(now time.Time) []replica.Effect { return c.commit(c.Machine.Tick(now)) }

func (c *committer) Logged(now time.Time, log replica.Log, err error) []replica.Effect {
	return c.commit(c.Machine.Logged(now, log, err))
}

func (c *committer) Appended(now time.Time, writes ...replica.Write) []replica.Effect {
	c.writes = append(c.writes, writes...)
	return c.commit(c.Machine.Appended(now, writes...))
}

func (c *committer) HighWatermark() int64 { return c.Status().HighWatermark }

func (c *committer) Status() replica.Status {
	s := c.Machine.Status()
	if s.Role == replica.Leader {
		s.HighWatermark = c.hw
	}
	return s
}

// commit applies the rule after an input, and revises the effects that depend on the high watermark.
func (c *committer) commit(effects []replica.Effect) (revised []replica.Effect) {
	s := c.Machine.Status()
	if s.Role != replica.Leader {
		c.hw, c.writes = s.HighWatermark, nil
		return effects
	}
	c.hw = max(c.hw, c.ask(s))
	for _, effect := range effects {
		switch e := effect.(type) {
		case replica.Done:
			if e.Err == nil {
				continue
			}
		case replica.Send:
			e.Message.HighWatermark = c.hw
			effect = e
		case replica.SendFrames:
			e.Message.HighWatermark = c.hw
			effect = e
		}
		revised = append(revised, effect)
	}
	for len(c.writes) > 0 && c.writes[0].NextOffset <= c.hw {
		revised = append(revised, replica.Done{ID: c.writes[0].ID})
		c.writes = c.writes[1:]
	}
	return revised
}

func (c *committer) ask(s replica.Status) int64 {
	ends := []int{int(s.LogEndOffset)}
	for _, id := range s.Counting {
		switch progress, follows := s.Followers[id]; {
		case progress.Known:
			ends = append(ends, int(progress.LogEndOffset))
		case follows:
			ends = append(ends, 0)
		}
	}
	call := fmt.Sprintf("highWatermark(%v)", ends)
	hw := plug.Call(call, func() int { return c.rule(slices.Clone(ends)) })
	if hw < 0 || hw > ends[0] {
		plug.Stop("%s returned %d, but a high watermark must be between 0 and the leader's log end offset, %d", call, hw, ends[0])
	}
	c.calls.add(call, hw, int64(hw) > c.hw)
	return int64(hw)
}
