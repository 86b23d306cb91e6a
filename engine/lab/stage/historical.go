package stage

import (
	"math"
	"time"

	"logbook/engine/replica"
	"logbook/engine/service"
)

// TruncateToHighWatermark reproduces Kafka's behavior before leader epochs (KIP-101): a restarted follower truncates
// its log to its last known high watermark, because later records may differ from the leader's.
func TruncateToHighWatermark() service.Design {
	return service.Design{Machine: func(cfg replica.Config, log replica.Log, highWatermark int64) replica.Machine {
		return &watermarkTruncator{Machine: replica.New(cfg, log, highWatermark), cfg: cfg, log: log, first: true}
	}}
}

// watermarkTruncator is a replica that truncates to its high watermark when it starts as a follower.
type watermarkTruncator struct {
	replica.Machine
	cfg     replica.Config
	log     replica.Log
	first   bool
	waiting *replica.Assignment // a leader and ISR update to apply once the log has been truncated
}

// Assign handles a change of leader or ISR. A restarted follower first truncates its log to the high watermark.
func (o *watermarkTruncator) Assign(now time.Time, a replica.Assignment) []replica.Effect {
	if !o.first || a.Leader == replica.None || a.Leader == o.cfg.ID || o.HighWatermark() >= o.log.LogEndOffset {
		o.first = false
		return o.Machine.Assign(now, a)
	}
	o.first, o.waiting = false, &a
	return []replica.Effect{replica.Truncate{To: o.HighWatermark()}}
}

// Logged is called when a log operation completes. If a leader and ISR update was waiting for the log to be truncated,
// Logged applies that update.
func (o *watermarkTruncator) Logged(now time.Time, log replica.Log, err error) []replica.Effect {
	if o.waiting == nil {
		return o.Machine.Logged(now, log, err)
	}
	a := *o.waiting
	o.waiting = nil
	o.Machine = replica.New(o.cfg, log, o.HighWatermark())
	return o.Machine.Assign(now, a)
}

// TruncateToEpochEndOffset reproduces Kafka's behavior between KIP-101 and KIP-279. A follower asks the leader for the
// end offset of an epoch, and the response omits which epoch that offset belongs to. The follower truncates to the
// offset once and resumes fetching, even if the logs still diverge.
func TruncateToEpochEndOffset() service.Design {
	return service.Design{Machine: func(cfg replica.Config, log replica.Log, highWatermark int64) replica.Machine {
		return &offsetTruncator{Machine: replica.New(cfg, log, highWatermark), log: log, lastTruncation: map[BrokerID]truncation{}}
	}}
}

// offsetTruncator is a replica that compares only offsets when it checks for divergence.
type offsetTruncator struct {
	replica.Machine
	log            replica.Log
	lastTruncation map[BrokerID]truncation // the offset that this leader last told each follower to truncate to
}

type truncation struct {
	leaderEpoch int32
	offset      int64
}

// Logged is called when a log operation completes. It saves the log's offsets and leader epochs for the next
// divergence check.
func (o *offsetTruncator) Logged(now time.Time, log replica.Log, err error) []replica.Effect {
	o.log = log
	return o.Machine.Logged(now, log, err)
}

// Step handles a replication message, after removing the leader epoch information that KIP-279 added.
func (o *offsetTruncator) Step(now time.Time, m replica.Message) []replica.Effect {
	switch {
	case m.Kind == replica.Diverging:
		// Hide the real epoch from the follower, as before KIP-279. With the maximum value, the follower truncates to the
		// offset that the leader sent, whatever its own epoch history says.
		m.LastEpoch = math.MaxInt32
	case m.Kind == replica.Fetch && m.LastEpoch >= 0:
		o.log.LogEndOffset = o.Status().LogEndOffset
		_, end := o.log.EpochEnd(m.LastEpoch)
		if m.Offset <= end || o.lastTruncation[m.From] == (truncation{m.LeaderEpoch, m.Offset}) {
			m.LastEpoch = -1 // an epoch of -1 makes the leader skip its divergence check
		} else {
			o.lastTruncation[m.From] = truncation{m.LeaderEpoch, end}
		}
	}
	return o.Machine.Step(now, m)
}

// ElectLastReplicaStanding makes the Raft-based controller behave like Kafka before KIP-966 (eligible leader
// replicas). The last member of the ISR is reelected when it returns, even after an unclean shutdown.
func ElectLastReplicaStanding() service.Design {
	return service.Design{Amend: func(a replica.Assignment) replica.Assignment {
		a.Eligible, a.Restarted = nil, nil
		return a
	}}
}
