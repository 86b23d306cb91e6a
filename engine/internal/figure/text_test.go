package figure

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestNumber(t *testing.T) {
	tenth := 0.1
	for v, want := range map[float64]string{
		0: "0", -123: "-123", -1234: "-1,234", -123456: "-123,456", 1234567.8: "1,234,568",
		tenth + 0.2: "0.3", 1.0 / 3: "0.333333", 1e-9: "1e-09", 1e20: "1e+20", math.Inf(1): "+Inf",
	} {
		assert.Equal(t, want, Number(v))
	}
	assert.Equal(t, "NaN", Number(math.NaN()))
}

func TestDuration(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "0s", 999: "999ns", 602_481_733: "602.5ms", -602_481_733: "-602.5ms", 9_412_300_000: "9.412s",
		62_512_000_000: "1m2.51s", 100*time.Hour + 1400*time.Millisecond: "100h0m1s",
	} {
		assert.Equal(t, want, Duration(d))
	}
}

func TestDurations(t *testing.T) {
	var descending []time.Duration
	for d := 200 * time.Millisecond; d > 0; d -= time.Millisecond {
		descending = append(descending, d)
	}

	assert.Equal(t, "none", Durations(nil))
	assert.Equal(t, "median 200ms, max 200ms", Durations(descending[:1]))
	assert.Equal(t, "median 199ms, max 200ms", Durations(descending[:3]))
	assert.Equal(t, "median 100.5ms, p99 198ms, max 200ms", Durations(descending))
	assert.Equal(t, 200*time.Millisecond, descending[0], "the argument keeps its order")
}
