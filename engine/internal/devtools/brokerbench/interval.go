package main

import (
	"math"
	"slices"
)

// confidence is the least probability that an interval contains the true median.
const confidence = 0.95

// medianInterval returns a confidence interval for the median of the distribution that the samples
// come from, or false if there are fewer than six.
//
// Whatever the distribution, each sample is below its median with a probability of one half. The
// interval is the range of the samples, without as many at each end as the binomial distribution
// allows. A few stalled rounds therefore do not widen it.
func medianInterval(samples []float64) (low, high float64, ok bool) {
	n := len(samples)
	rank := 0 // of the lower bound, from 1
	for miss := 2 * binomial(n, 0); miss <= 1-confidence; miss += 2 * binomial(n, rank) {
		rank++
	}
	if rank == 0 {
		return 0, 0, false
	}

	sorted := slices.Sorted(slices.Values(samples))
	return sorted[rank-1], sorted[n-rank], true
}

// binomial returns the probability of k heads in n tosses of a coin.
func binomial(n, k int) float64 {
	logFactorial := func(n int) float64 {
		v, _ := math.Lgamma(float64(n + 1))
		return v
	}
	return math.Exp(logFactorial(n) - logFactorial(k) - logFactorial(n-k) - float64(n)*math.Ln2)
}

func median(samples []float64) float64 {
	samples = slices.Sorted(slices.Values(samples))
	return (samples[(len(samples)-1)/2] + samples[len(samples)/2]) / 2
}
