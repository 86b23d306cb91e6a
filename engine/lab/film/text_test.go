package film

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/testkit/picturetest"
	"logbook/engine/sim"
)

func TestTextHoldsTheEventsAndTheFinalState(t *testing.T) {
	type data struct {
		Title, Partition, Event, Role string
		Millisecond, HW               int64
		Epoch                         int32
		ISR                           []int
		Log                           []string
		Up                            bool
	}
	build := func() data {
		return data{"t", "flights/0", "a crash", "leader", 200, 1, 2, []int{1}, []string{"v1"}, true}
	}

	drawn := picturetest.DrawnFields(t, build, func(d data) (string, string) {
		f := sim.Film{
			Title: d.Title, Brokers: 1, Partitions: []string{d.Partition},
			Events:    []sim.FilmEvent{{At: 1000 * d.Millisecond, Text: d.Event}},
			Processes: []sim.FilmProcess{{Broker: 1, Up: d.Up}},
			Replicas: []sim.FilmReplica{
				{Broker: 1, More: []string{"kept", "truncated"}},
				{Broker: 1, Role: d.Role, Epoch: d.Epoch, InSync: d.ISR, HW: d.HW, Keep: 1, More: d.Log},
			},
		}
		assert.NotContains(t, filmText(f), "truncated")
		return fmt.Sprint(f), filmText(f)
	})
	assert.Len(t, drawn, 10)
}
