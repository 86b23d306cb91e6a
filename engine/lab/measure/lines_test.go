package measure

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

type sample struct {
	At        time.Duration
	Lag       float64 `unit:"records"`
	Consumers int
}

func TestLines(t *testing.T) {
	samples := []sample{{3 * time.Second, 5, 1}, {time.Second, 7, 2}, {time.Second, math.NaN(), 1}}
	assert.Equal(t, "Lag by Consumers: Lag (records) by At (s)\nConsumers=1: NaN at 1, 5 at 3,\nConsumers=2: 7 at 1",
		newLines(newDataset(samples), "At", "Lag", []string{"Consumers"}).Text())

	seeds := []sample{{0, 1, 1}, {0, 9, 1}, {0, math.NaN(), 1}, {0, 2, 1}, {3e9, 4, 1}, {3e9, 5, 1}}
	assert.Equal(t, "Median Lag: Lag (records) by At (s)\n: 2 at 0, 4.5 at 3",
		newLines(newDataset(seeds), "At", "Lag", nil).Text())

	type stamped struct {
		At  time.Time
		Lag *int
	}
	start := time.Unix(1e9, 0).UTC()
	assert.Equal(t, "Lag: Lag by At (min since 2001-09-09 01:46:40Z)\n: NaN at 0, 4 at 60",
		newLines(newDataset([]stamped{{start.Add(time.Hour), new(4)}, {start, nil}}), "At", "Lag", nil).Text())
	assert.Contains(t, panicText(func() { ShowLines([]stamped{{At: start}, {}}, "At", "Lag") }), "over 292 years")

	for i := range 13 {
		samples = append(samples, sample{Consumers: i})
	}
	assert.Contains(t, panicText(func() { ShowLines(samples, "At", "Lag", "Consumers") }),
		"over 12 different values of Consumers")
}

func TestLongLineKeepsItsPeakAndItsGap(t *testing.T) {
	samples := make([]sample, 100_000)
	for i := range samples {
		samples[i] = sample{At: time.Duration(i) * time.Millisecond, Lag: float64(i % 7)}
	}
	samples[33_333].Lag, samples[66_666].Lag = 1000, math.NaN()

	c := newLines(newDataset(samples), "At", "Lag", nil)
	assert.Regexp(t, `\n: 0 to 1000 at 0 to 99.999 \(100,000 points, checksum \w{8}\), such as 0 at 0, 3 at 9.999, .*, 4 at 99.999$`, c.Text())
	assert.Less(t, len(c.SVG()), 200_000)

	drawn := thin(c.Lines[0].Points)
	assert.Contains(t, drawn, Point{33.333, 1000})
	assert.Len(t, splitAtGaps(drawn), 2)

	samples[5].Lag--
	assert.NotEqual(t, c.Text(), newLines(newDataset(samples), "At", "Lag", nil).Text())
}

func TestRowsThatDifferFormDifferentGroups(t *testing.T) {
	type row struct {
		Timeout time.Duration
		Share   float64
		A, B    string
	}
	labels := func(rows []row, by ...string) (labels []string) {
		for _, g := range newDataset(rows).groupBy(by) {
			labels = append(labels, g.label)
		}
		return labels
	}

	timeouts := []row{{Timeout: 10e9}, {Timeout: 10.001e9}, {Timeout: 10e9}, {Timeout: 1_234_567}}
	assert.Equal(t, []string{"Timeout=10s", "Timeout=10.001s", "Timeout=1.235ms"}, labels(timeouts, "Timeout"))
	assert.Equal(t, []string{"Timeout=10s", "Timeout=10.001s", "Timeout=10s", "Timeout=1.235ms"},
		newBars(newDataset(timeouts), "Share", []string{"Timeout"}).Labels)

	assert.Equal(t, []string{"Share=0.5", "Share=0.5000001", "Share=NaN"},
		labels([]row{{Share: 0.5}, {Share: 0.5000001}, {Share: math.NaN()}, {Share: math.NaN()}}, "Share"))
	assert.Len(t, labels([]row{{A: "x, y", B: "z"}, {A: "x", B: "y, z"}}, "A", "B"), 2)
}

func TestSmallChangesOfLargeValuesFillTheAxis(t *testing.T) {
	axis := func(low, high float64) [2]float64 {
		p := newPlot(Chart{Lines: []Line{{Points: []Point{{0, low}, {1, high}}}}})
		return [2]float64{p.Y.Min, p.Y.Max}
	}
	assert.Equal(t, [2]float64{1_000_000, 1_000_050}, axis(1_000_000, 1_000_050))
	assert.Equal(t, [2]float64{-1005, -1000}, axis(-1005, -1000))
	assert.Equal(t, [2]float64{0, 100}, axis(60, 100))
	assert.Equal(t, [2]float64{0, 100}, axis(100, 100))
}

func TestChartOfExtremeValues(t *testing.T) {
	nan, inf := math.NaN(), math.Inf(1)
	for _, points := range [][]Point{
		{{nan, nan}}, {{1, inf}, {2, 1}}, {{1, 1}}, {{0, 0}}, {{-5, -5}, {-4, -9}},
		{{1, math.MaxFloat64}, {2, -math.MaxFloat64}}, {{1e-320, 1e-320}}, {{1e18, 1}, {1e18 + 128, 1e140}},
	} {
		for _, isLog := range []bool{false, true} {
			svg := Chart{LogX: isLog, LogY: isLog, Lines: []Line{{Points: points}}}.SVG()
			_, drawing, _ := strings.Cut(svg, ">")
			assert.NotRegexp(t, "NaN|Inf", drawing, "%v", points)
		}
	}
}
