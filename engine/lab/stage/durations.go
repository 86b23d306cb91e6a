package stage

import "logbook/engine/internal/durations"

// Forever stands for the length of an outage or a wait that never ended. It is longer than any
// other duration, and a distribution that has it stays below 100%.
const Forever = durations.Forever

// Durations is a slice of measured times, in any order. Its method Quantile(0.99) returns the 99th
// percentile, and Quantile(1) the maximum. An empty slice gives [Forever], so that a run without
// any success meets no budget.
type Durations = durations.Set
