package stage

import (
	"logbook/engine/replica"
	"logbook/engine/service"
)

// ShowBelow lets a tutorial exercise supply its own high watermark calculation. With the returned design, a leader
// shows consumers only the records below the highest offset that watermarkFn has returned.
//
// watermarkFn receives the log end offset of each current or proposed ISR member as the leader knows it, or 0 if the
// leader does not know it yet.
func ShowBelow(watermarkFn func(ends []int64) int64) service.Design {
	return service.Design{Machine: func(cfg replica.Config, log replica.Log, highWatermark int64) replica.Machine {
		return &customWatermark{Machine: replica.New(cfg, log, highWatermark), rule: watermarkFn, shown: highWatermark}
	}}
}

// customWatermark is a replica that, while it is leader, computes its high watermark with a caller-supplied function.
type customWatermark struct {
	replica.Machine
	rule  func([]int64) int64
	shown int64 // the last high watermark returned, which never decreases
}

// HighWatermark returns the high watermark. A leader computes it by applying the custom function to the ISR's log end
// offsets.
func (r *customWatermark) HighWatermark() int64 {
	s := r.Status()
	if s.Role != replica.Leader {
		return r.Machine.HighWatermark()
	}
	var ends []int64
	for _, id := range s.Counting {
		end := s.LogEndOffset
		if f, follows := s.Followers[id]; follows {
			end = f.LogEndOffset
		}
		ends = append(ends, end)
	}
	r.shown = max(r.shown, s.LogStartOffset, r.rule(ends))
	return r.shown
}
