package figure

import (
	"math"
	"testing"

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
