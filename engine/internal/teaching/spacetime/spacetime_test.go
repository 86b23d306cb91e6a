package spacetime

import (
	"encoding/xml"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/picturetest"
)

// With evenly spaced events, the arrow from broker 1 to broker 3 would run through the labeled event on broker 2.
func TestArrowAvoidsEventBetweenItsEnds(t *testing.T) {
	d := Diagram{Processes: []string{"broker 1", "broker 2", "broker 3"}, Narrow: true}
	sent := d.Add(0, Plain, "")
	d.Add(1, Plain, "")
	between := d.Add(1, Plain, "log end offset 1")
	d.Add(1, Plain, "")
	d.Messages = []Message{{From: sent, To: d.Add(2, Plain, "")}}

	var svg struct {
		Height int `xml:"height,attr"`
		Dots   []struct {
			Y int `xml:"cy,attr"`
		} `xml:"circle"`
	}
	require.NoError(t, xml.Unmarshal([]byte(d.SVG()), &svg))
	require.Len(t, svg.Dots, 5)
	arrowMiddle := (svg.Dots[0].Y + svg.Dots[4].Y) / 2
	assert.Greater(t, arrowMiddle, svg.Dots[between].Y+8, "the arrow passes below the label")
	assert.Less(t, arrowMiddle, svg.Dots[between+1].Y-8, "the arrow passes above the next event")
	assert.Greater(t, svg.Height, svg.Dots[4].Y)
}

func sampleDiagram() *Diagram {
	return &Diagram{
		Processes: []string{"a", "b", "c", "idle"},
		Events: []Event{
			{0, Start, "starts"}, {0, Plain, ""}, {0, Plain, ""}, {1, Plain, ""}, {2, Plain, ""},
			{1, Plain, ""}, {0, Good, "acknowledges"}, {2, Bad, "truncates"}, {2, Stop, "stops"},
		},
		Messages: []Message{{From: 2, To: 3, Text: "first"}, {From: 1, To: 4}, {From: 5, To: -1, Toward: 2, Text: "lost"}},
	}
}

func TestTextHoldsWhatIsDrawn(t *testing.T) {
	assert.Equal(t, `a  starts (up)
a → b: first
a → c (sent 3 events earlier)
b → c: lost, which never arrives
a  acknowledges ✓
c  truncates ✗
c  stops (down)
idle  has no events`, sampleDiagram().Text())

	// Narrow only selects a layout, and a missing process would leave its events without a lane.
	type data struct {
		Processes [4]string
		Events    []Event
		Messages  []Message
	}
	build := func() data {
		d := sampleDiagram()
		return data{[4]string(d.Processes), d.Events, d.Messages}
	}
	drawn := picturetest.DrawnFields(t, build, func(x data) (string, string) {
		d := Diagram{Processes: x.Processes[:], Events: x.Events, Messages: x.Messages}
		return d.SVG(), d.Text()
	})
	assert.Equal(t, []string{
		"Events", "Events.Mark", "Events.Process", "Events.Text", "Messages", "Messages.From",
		"Messages.Text", "Messages.To", "Messages.Toward", "Processes",
	}, drawn)
}

func TestLongLabelsStayInThePicture(t *testing.T) {
	long := strings.Repeat("o", 100) // about 700 pixels
	for name, change := range map[string]func(*Diagram){
		"process": func(d *Diagram) { d.Processes[0] = long },
		"event":   func(d *Diagram) { d.Events[8].Text = long },
		"message": func(d *Diagram) { d.Messages[0].Text = long },
	} {
		d := sampleDiagram()
		d.Narrow = true
		change(d)

		var svg struct {
			Width  int `xml:"width,attr"`
			Labels []struct {
				X      int    `xml:"x,attr"`
				Anchor string `xml:"text-anchor,attr"`
				Text   string `xml:",chardata"`
			} `xml:"text"`
		}
		require.NoError(t, xml.Unmarshal([]byte(d.SVG()), &svg))

		left := -1
		for _, l := range svg.Labels {
			if l.Text == long {
				left = l.X - map[string]int{"middle": 350}[l.Anchor]
			}
		}
		assert.GreaterOrEqual(t, left, 0, name)
		assert.LessOrEqual(t, left+700, svg.Width, name)
	}
}
