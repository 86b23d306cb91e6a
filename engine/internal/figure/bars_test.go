package figure

import (
	"encoding/xml"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/label"
)

type picture struct {
	Width float64 `xml:"width,attr"`
	Rects []struct {
		X      float64 `xml:"x,attr"`
		Y      float64 `xml:"y,attr"`
		Width  string  `xml:"width,attr"`
		Height string  `xml:"height,attr"`
	} `xml:"rect"`
	Texts []struct {
		X      float64 `xml:"x,attr"`
		Anchor string  `xml:"text-anchor,attr"`
		Text   string  `xml:",chardata"`
	} `xml:"text"`
}

func parse(t *testing.T, svg string) (p picture) {
	t.Helper()
	require.NoError(t, xml.Unmarshal([]byte(svg), &p))
	return p
}

func TestBarsGrowFromZero(t *testing.T) {
	c := Bars{Labels: strings.Fields("a b c d e"), Values: []float64{30, -20, 0, math.NaN(), 1e-9}}

	bars := parse(t, c.Horizontal()).Rects[1:] // after the background
	require.Len(t, bars, 3)
	assert.Equal(t, []string{"240.00", "160.00", "1.00"}, []string{bars[0].Width, bars[1].Width, bars[2].Width})
	assert.Equal(t, bars[0].X, bars[1].X+160)

	bars = parse(t, c.Vertical()).Rects[1:]
	require.Len(t, bars, 3)
	assert.Equal(t, []string{"111.6", "74.4", "1.0"}, []string{bars[0].Height, bars[1].Height, bars[2].Height})
	assert.InDelta(t, bars[0].Y+111.6, bars[1].Y, 0.1)
}

func TestHorizontalBarsHaveRoomForEveryText(t *testing.T) {
	long := strings.Repeat("W東", 40)
	for _, c := range []Bars{
		{Labels: []string{long, "<b>&\x00\uffff"}, Values: []float64{999_999_999_999_999, 1}},
		{Title: long, ValueAxis: long, Labels: []string{""}, Values: []float64{-1.23456e-30}},
	} {
		p := parse(t, c.Horizontal())
		for _, text := range p.Texts {
			width := float64(label.Width(text.Text, 12))
			left := text.X - width*map[string]float64{"middle": 0.5, "end": 1}[text.Anchor]
			assert.True(t, left >= 0 && left+width <= p.Width, "%+v in a width of %v", text, p.Width)
		}
	}
}
