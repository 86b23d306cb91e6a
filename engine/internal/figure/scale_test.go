package figure

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func tickLabels(values ...float64) (labels []string) {
	for _, tick := range NewScale(values).Ticks() {
		labels = append(labels, tick.Label)
	}
	return labels
}

func TestTicks(t *testing.T) {
	assert.Equal(t, []string{"0", "1"}, tickLabels())
	assert.Equal(t, []string{"0", "1"}, tickLabels(math.NaN(), math.Inf(-1), 0))
	assert.Equal(t, []string{"0", "1", "2"}, tickLabels(0, 2), "counts have no fractions")
	assert.Equal(t, []string{"0", "0.001", "0.002", "0.003"}, tickLabels(0, 0.003))
	assert.Equal(t, []string{"-1,000", "0", "1,000", "2,000"}, tickLabels(-900, 1800))
}

func TestScaleCoversItsValuesWithDistinctTicks(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		low := random.NormFloat64() * math.Pow10(random.N(60)-30)
		high := low + random.Float64()*math.Abs(low)*math.Pow10(random.N(24)-20)

		s := NewScale([]float64{low, high})
		slack := (s.High - s.Low) / 100
		require.True(t, s.Low <= low+slack && high <= s.High+slack, "%v for %v to %v", s, low, high)

		seen := map[string]bool{}
		for _, tick := range s.Ticks() {
			require.False(t, seen[tick.Label], "%v for %v to %v", s.Ticks(), low, high)
			seen[tick.Label] = true
		}
		require.True(t, 2 <= len(seen) && len(seen) <= 8, "%v for %v to %v", s.Ticks(), low, high)
	}
}
