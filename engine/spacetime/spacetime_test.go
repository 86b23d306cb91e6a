package spacetime

import (
	"encoding/xml"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
