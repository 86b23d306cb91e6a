package main

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// warming returns a bench whose Kafka has the given rate and cost in each of its turns.
func warming(results func(turn float64) (rate, cost float64)) *bench {
	turns := 0.0
	b := fakeBench(oneShot(func(_ context.Context, t trial) ([]float64, error) {
		time.Sleep(time.Second)
		if t.product == apache {
			turns++
		}
		rate, cost := results(turns)
		return []float64{rate, cost}, nil
	}, syncedWithoutBare, row{name: "rate"}, costRow("cost", "s")), 3)
	b.warmup = time.Second
	return b
}

func TestWarmUpLastsUntilNothingImproves(t *testing.T) {
	rising := func(turn float64) float64 { return min(10, math.Pow(1.1, turn)) }
	for name, results := range map[string]func(float64) (float64, float64){
		"the rate rises": func(turn float64) (float64, float64) { return rising(turn), 1 },
		"the cost falls": func(turn float64) (float64, float64) { return 10, 10 / rising(turn) },
		"one step is slow by chance": func(turn float64) (float64, float64) {
			if 13 <= turn && turn <= 15 {
				return 1, 1
			}
			return rising(turn), 1
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := warming(results)
			require.NoError(t, b.run(t.Context()))
			assert.Equal(t, []float64{10, 10, 10}, b.starts[0]["rate"][apache], name)
			assert.Equal(t, []float64{1, 1, 1}, b.starts[0]["cost"][apache], name)
		})
	}
}

func TestEndlessWarmUpFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := warming(func(turn float64) (float64, float64) { return math.Pow(1.1, turn), 1 })
		assert.ErrorContains(t, b.run(t.Context()), "still improves")
	})
}
