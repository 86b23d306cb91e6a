package stage

import (
	"fmt"
	"slices"
	"time"

	"logbook/engine/internal/figure"
)

// Forever stands for the length of an outage or a wait that never ended. It is longer than any
// other duration, and a distribution that has it stays below 100%.
const Forever = figure.Forever

// Durations is a set of measured times, in any order.
type Durations []time.Duration

// Quantile returns the shortest of the durations that the given part of them do not exceed:
// Quantile(0.99) is the 99th percentile, and Quantile(1) the maximum. An empty set gives [Forever],
// so that a run without any success meets no budget. It panics unless part is from 0 to 1.
func (d Durations) Quantile(part float64) time.Duration {
	if isValid := 0 <= part && part <= 1; !isValid {
		panic(fmt.Sprintf("stage: there is no quantile %v; use 0 to 1, such as 0.99 for the 99th percentile", part))
	}
	if len(d) == 0 {
		return Forever
	}
	return figure.Quantile(slices.Sorted(slices.Values(d)), part)
}
