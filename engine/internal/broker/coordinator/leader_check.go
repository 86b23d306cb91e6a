package coordinator

import (
	"logbook/engine/internal/fault"
	"logbook/engine/record"
)

// leaderCheck batches the requests that wait for proof that this broker is still the coordinator.
type leaderCheck struct {
	waiting []func(error)
	busy    bool
}

// confirmLeadership prevents stale reads by verifying that this broker is still the coordinator. It replicates a no-op
// record, which a deposed leader cannot do. A single-broker cluster skips the check.
func (sh *shard) confirmLeadership(done func(error)) {
	if len(sh.s.host.Members()) == 1 {
		done(sh.closeErr)
		return
	}
	sh.leaderCheck.waiting = append(sh.leaderCheck.waiting, done)
	if !sh.leaderCheck.busy {
		sh.runLeaderCheck()
	}
}

func (sh *shard) runLeaderCheck() {
	c := &sh.leaderCheck
	waiting := c.waiting
	c.waiting, c.busy = nil, true
	sh.append([]record.Record{pendingRecord("", noProducer, nil)}, func(_ int64, err error) {
		if err == nil {
			err = sh.closeErr
		}
		if err != nil {
			err = fault.Unavailable("this broker may no longer be the coordinator: %w", err)
		}
		for _, done := range waiting {
			done(err)
		}
		if err == nil {
			sh.compact() // each leadership check appends a record, so the log may need compaction
		}
		c.busy = false
		if len(c.waiting) > 0 {
			sh.runLeaderCheck()
		}
	})
}
