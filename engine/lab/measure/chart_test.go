package measure

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/testkit/picturetest"
)

// description matches the copy of the text that a picture has for screen readers.
var description = regexp.MustCompile(`aria-label="[^"]*"`)

func TestChartTextHoldsWhatIsDrawn(t *testing.T) {
	build := func() Chart {
		return Chart{Title: "t", X: "x", Y: "y", LogY: true, Lines: []Line{
			{Name: "a", Points: []Point{{0.001, 123_400}, {0.002, 123_456}, {0.004, 123_500}}},
		}}
	}

	drawn := picturetest.DrawnFields(t, build, func(c Chart) (string, string) {
		return description.ReplaceAllString(c.SVG(), ""), c.Text()
	})
	assert.Equal(t, []string{
		"Lines", "Lines.Name", "Lines.Points", "Lines.Points.X", "Lines.Points.Y", "Lines.Steps",
		"LogX", "LogY", "Title", "X", "Y",
	}, drawn)
}

func TestFormatCompactLosesNoDigit(t *testing.T) {
	tenth := 0.1
	for v, want := range map[float64]string{
		0: "0", 4.99: "4.99", 0.004: "0.004", 123.4: "123.4", 9999: "9999", -12_000: "-12k",
		10_890: "10.89k", 10_891: "10891", 123_000: "123k", 123_400: "123400", 2_500_000: "2.5M",
		1_700_000_000_001: "1700000000001", tenth + 0.2: "0.3",
	} {
		assert.Equal(t, want, formatCompact(v))
	}
}
