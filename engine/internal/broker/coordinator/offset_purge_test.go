package coordinator

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/schedule"
	"logbook/engine/metadata"
)

// scanCounter counts the coordinator's scans of its groups.
type scanCounter struct {
	Host
	n int
}

func (l *scanCounter) Image() *metadata.Image {
	l.n++
	return new(metadata.Image)
}

// A burst of topic deletions triggers a single scan for offsets to purge. A later burst triggers a second scan.
func TestTopicDeletionsShareOnePurge(t *testing.T) {
	now, l := time.Unix(1000, 0), &scanCounter{}
	timers := &schedule.Timers{}
	d := New(Config{Timers: timers, Now: func() time.Time { return now }}, l)
	for lot := range 3 {
		for range 500 {
			d.TopicsDeleted()
		}
		now = now.Add(time.Second)
		timers.Tick(now)
		assert.Equal(t, lot+1, l.n)
	}
}
