package figure

import (
	"math"
	"strconv"
)

// CanDraw reports whether an axis has a place for v. It has none for NaN and the infinities, nor
// for numbers whose range would overflow.
func CanDraw(v float64) bool { return math.Abs(v) <= 1e150 }

// Scale is a linear axis that starts and ends at a tick.
type Scale struct {
	Low, High float64
	step      float64 // between ticks: 1, 2 or 5 times a power of ten
}

// NewScale returns a scale of about five steps that covers the values that can be drawn. If those
// are whole numbers, so are its ticks.
func NewScale(values []float64) Scale {
	low, high, areWhole := math.Inf(1), math.Inf(-1), true
	for _, v := range values {
		if CanDraw(v) {
			low, high, areWhole = min(low, v), max(high, v), areWhole && v == math.Trunc(v)
		}
	}
	if low > high {
		low, high = 0, 0
	}

	// A narrower range would have ticks that differ only by rounding errors.
	if size := max(math.Abs(low), math.Abs(high)); high-low <= size*1e-12 || size < 1e-150 {
		high = low + max(1, size*1e-3)
	}

	least := (high - low) / 5
	if areWhole {
		least = max(least, 1)
	}
	power := math.Pow10(int(math.Floor(math.Log10(least))))
	step := 10 * power
	for _, factor := range []float64{5, 2, 1} {
		if factor*power >= least {
			step = factor * power
		}
	}
	return Scale{math.Floor(low/step) * step, math.Ceil(high/step) * step, step}
}

// Tick is a labeled place on a Scale.
type Tick struct {
	Value float64
	Label string
}

// Ticks returns the ticks in ascending order.
func (s Scale) Ticks() (ticks []Tick) {
	first, last := math.Round(s.Low/s.step), math.Round(s.High/s.step)
	for i := range int(last-first) + 1 {
		v := (first + float64(i)) * s.step
		text := Number(v)
		if math.Abs(v) >= 1e15 || v != math.Trunc(v) {
			text = strconv.FormatFloat(v, 'g', 15, 64) // close ticks need more digits
		}
		ticks = append(ticks, Tick{min(max(v, s.Low), s.High), text})
	}
	return ticks
}

// place returns the coordinate of v on an axis that is drawn between two coordinates.
func (s Scale) place(v, from, to float64) float64 {
	return from + (to-from)*(v-s.Low)/(s.High-s.Low)
}
