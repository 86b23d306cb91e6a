package measure

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestLinesThatCoincideHaveDifferentWidths(t *testing.T) {
	rising, falling := []Point{{0, 0}, {1, 50}, {2, 100}}, []Point{{0, 100}, {2, 0}}
	for name, c := range map[string]struct {
		lines []Line
		want  []string
	}{
		"crossing":     {[]Line{{Points: rising}, {Points: falling}}, []string{"1.5", "1.5"}},
		"equal":        {[]Line{{Points: rising}, {Points: falling}, {Points: rising}}, []string{"4", "1.5", "1.5"}},
		"three equal":  {[]Line{{Points: rising}, {Points: rising}, {Points: rising}}, []string{"6.5", "4", "1.5"}},
		"other points": {[]Line{{Points: rising}, {Points: []Point{{0, 0}, {2, 100}}}}, []string{"4", "1.5"}},
		"steps":        {[]Line{{Points: rising, Steps: true}, {Points: rising, Steps: true}}, []string{"4", "1.5"}},
		"a part":       {[]Line{{Points: rising[:2]}, {Points: rising}}, []string{"4", "1.5"}},
	} {
		var widths []string
		coloredLine := regexp.MustCompile(`stroke:#(?:1F6FB4|C2570C|2F7D32);stroke-width:([\d.]+)`)
		for _, match := range coloredLine.FindAllStringSubmatch(Chart{Lines: c.lines}.SVG(), -1) {
			widths = append(widths, match[1])
		}
		assert.Equal(t, c.want, widths, name)
	}
}
