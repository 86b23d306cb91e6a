package main

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestMedianIntervalHasTheRanksOfTheSignTest(t *testing.T) {
	ranks := map[int]int{0: 0, 1: 0, 5: 0, 6: 1, 8: 1, 9: 2, 12: 3, 15: 4, 20: 6, 100: 40, 2000: 956}
	for n, rank := range ranks {
		var samples []float64
		for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(n) {
			samples = append(samples, float64(i+1))
		}

		low, high, ok := medianInterval(samples)
		if assert.Equal(t, rank > 0, ok, "%d samples", n) && ok {
			assert.Equal(t, []int{rank, n + 1 - rank}, []int{int(low), int(high)}, "%d samples", n)
		}
	}
}

func TestMedianIntervalCoversTheTrueMedian(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	withMedianOne := map[string]func() float64{
		"log-normal":   func() float64 { return math.Exp(rng.NormFloat64()) },
		"skewed":       func() float64 { return rng.ExpFloat64() / math.Ln2 },
		"heavy-tailed": func() float64 { return rng.Float64() / rng.Float64() },
	}
	for _, name := range []string{"log-normal", "skewed", "heavy-tailed"} {
		const experiments = 5000
		covered := 0.0
		for range experiments {
			samples := make([]float64, 9)
			for i := range samples {
				samples[i] = withMedianOne[name]()
			}
			if low, high, _ := medianInterval(samples); low <= 1 && 1 <= high {
				covered++
			}
		}

		assert.InDelta(t, 0.961, covered/experiments, 0.015, name)
	}
}
