// Package durations ranks and formats the measured times in the reports of experiments.
package durations

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// Forever is the duration of something that never ended.
const Forever time.Duration = math.MaxInt64

// Format formats d with four significant digits.
func Format(d time.Duration) string {
	if d == Forever {
		return "forever"
	}

	precision := time.Nanosecond
	for d.Abs()/precision >= 10_000 && precision < time.Second {
		precision *= 10
	}
	return d.Round(precision).String()
}

// Describe describes a set of durations by its median, its maximum and, from 100 values on, its
// 99th percentile.
func Describe(values []time.Duration) string {
	if len(values) == 0 {
		return "none"
	}

	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	median, longest := Format(Median(sorted)), Format(sorted[n-1])
	if n < 100 {
		return fmt.Sprintf("median %s, max %s", median, longest)
	}
	return fmt.Sprintf("median %s, p99 %s, max %s", median, Format(Set(sorted).Quantile(0.99)), longest)
}

// A Set holds measured times, in any order.
type Set []time.Duration

// Quantile returns the shortest of the durations that the given part of them do not exceed:
// Quantile(0.99) is the 99th percentile, and Quantile(1) the maximum. An empty set gives [Forever],
// so that a run without any success meets no budget. It panics unless part is from 0 to 1.
func (s Set) Quantile(part float64) time.Duration {
	const roundingError = 1e-14 // 0.07 * 100 is just above 7

	if isValid := 0 <= part && part <= 1; !isValid {
		panic(fmt.Sprintf("there is no quantile %v; use 0 to 1, such as 0.99 for the 99th percentile", part))
	}
	if len(s) == 0 {
		return Forever
	}
	if !slices.IsSorted(s) {
		s = slices.Sorted(slices.Values(s))
	}

	rank := int(math.Ceil(part * float64(len(s)) * (1 - roundingError)))
	return s[max(rank, 1)-1]
}

// Median returns the middle of some sorted values, or the mean of the two in the middle.
func Median[T time.Duration | float64](sorted []T) T {
	low, high := sorted[(len(sorted)-1)/2], sorted[len(sorted)/2]
	if low == high || any(high) == any(Forever) { // the difference of two infinities is NaN
		return high
	}
	return low + (high-low)/2
}
