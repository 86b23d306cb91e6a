package trial

import (
	"logbook/engine/lab/stage"
	"logbook/engine/replica"
	"logbook/tutorials/storyboard"
)

// A film is the state of the replicas after each step of a schedule.
type film []frame

type frame struct {
	action  action
	caption string
	rows    []any
}

// A row is a replica, with the fields that storyboard.Story.Add reads.
type row struct {
	ID    stage.BrokerID
	HW    int64
	Down  bool
	ISR   []stage.BrokerID
	Epoch *int32
	Log   []entry
}

type entry struct {
	Value string
	Epoch *int32
}

func (f *film) add(s step, caption string, c *cluster, withEpochs bool) {
	var rows []any
	for _, id := range replicas {
		status := c.status(id)
		r := row{ID: id, HW: status.HighWatermark, Down: !c.Up(id)}
		if status.Role == replica.Leader {
			r.ISR = status.Assignment.ISR
		}
		for _, value := range c.Held(id, flights) {
			r.Log = append(r.Log, entry{Value: value})
		}
		if withEpochs {
			r.Epoch = &status.Assignment.LeaderEpoch
			for _, batch := range c.Sums(id, flights) { // each batch has one record
				r.Log[batch.BaseOffset].Epoch = &batch.LeaderEpoch
			}
		}
		rows = append(rows, r)
	}
	*f = append(*f, frame{s.action, caption, rows})
}

// story draws the replicas before each kill and at the end, and gives the other steps only a caption.
func (f film) story() *storyboard.Story {
	var story storyboard.Story
	for i, frame := range f {
		if i+1 < len(f) && f[i+1].action != actKill {
			frame.rows = nil
		}
		story.Add(frame.caption, frame.rows...)
	}
	return &story
}
