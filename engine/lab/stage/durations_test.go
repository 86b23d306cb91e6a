package stage_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/lab/stage"
)

func TestQuantileEqualsACount(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, size := range []int{1, 2, 7, 100, 301} {
		var set stage.Durations
		for range size {
			set = append(set, random.N(time.Second))
		}
		before := slices.Clone(set)

		for percent := range 101 {
			got := set.Quantile(float64(percent) / 100)
			shorter := len(slices.DeleteFunc(slices.Clone(set), func(d time.Duration) bool { return d >= got }))

			require.Contains(t, set, got)
			require.GreaterOrEqual(t, 100*(shorter+1), percent*size)
			require.Less(t, 100*shorter, max(1, percent*size))
		}
		assert.Equal(t, before, set)
	}
}

func TestQuantileCannotBeMisread(t *testing.T) {
	assert.Equal(t, stage.Forever, stage.Durations{}.Quantile(0.99))
	for _, part := range []float64{99, -0.1, math.NaN()} {
		assert.Contains(t, panicText(func() { stage.Durations{1}.Quantile(part) }), "use 0 to 1")
	}
}
