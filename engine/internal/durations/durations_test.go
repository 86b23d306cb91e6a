package durations

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestFormat(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "0s", 999: "999ns", 602_481_733: "602.5ms", -602_481_733: "-602.5ms", 9_412_300_000: "9.412s",
		62_512_000_000: "1m2.51s", 100*time.Hour + 1400*time.Millisecond: "100h0m1s",
	} {
		assert.Equal(t, want, Format(d))
	}
}

func TestDescribe(t *testing.T) {
	var descending []time.Duration
	for d := 200 * time.Millisecond; d > 0; d -= time.Millisecond {
		descending = append(descending, d)
	}

	assert.Equal(t, "none", Describe(nil))
	assert.Equal(t, "median 200ms, max 200ms", Describe(descending[:1]))
	assert.Equal(t, "median 199ms, max 200ms", Describe(descending[:3]))
	assert.Equal(t, "median 100.5ms, p99 198ms, max 200ms", Describe(descending))
	assert.Equal(t, 200*time.Millisecond, descending[0], "the argument keeps its order")
}
