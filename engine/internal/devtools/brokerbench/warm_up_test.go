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

// warming returns a bench whose Kafka gets a tenth faster in each turn, up to the given rate.
func warming(top float64) *bench {
	turns := 0.0
	b := fakeBench(oneShot(func(_ context.Context, t trial) ([]float64, error) {
		time.Sleep(time.Second)
		if t.product == apache {
			turns++
		}
		return []float64{min(top, math.Pow(1.1, turns))}, nil
	}, syncedWithoutBare, row{name: "rate"}), 3)
	b.warmup = time.Second
	return b
}

func TestWarmUpLastsUntilTheRateStopsRising(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := warming(10)
		require.NoError(t, b.run(t.Context()))
		assert.Equal(t, []float64{10, 10, 10}, b.starts[0]["rate"][apache])

		assert.ErrorContains(t, warming(math.Inf(1)).run(t.Context()), "still improves")
	})
}
