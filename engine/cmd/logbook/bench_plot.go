package main

import (
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"logbook/engine/internal/clients/bench"
)

// plotWidth is the length of the longest bar, in characters.
const plotWidth = 60

// plotLatencies draws each measurement's latency percentiles. The bars share a logarithmic scale, so that the tail does
// not dwarf the median.
func plotLatencies(out io.Writer, results []bench.Result) {
	shortest, longest := time.Duration(math.MaxInt64), time.Duration(1)
	for _, r := range results {
		for _, w := range r.Within {
			shortest, longest = min(shortest, max(1, w.Time)), max(longest, w.Time)
		}
	}
	scale := plotWidth / (1 + math.Log2(float64(longest)/float64(shortest)))
	for _, r := range results {
		if len(r.Within) == 0 {
			continue
		}
		fmt.Fprintf(out, "\n%s\n", r.What)
		for _, w := range r.Within {
			length := scale * (1 + math.Log2(float64(max(1, w.Time))/float64(shortest)))
			fmt.Fprintf(out, "%6.4g%%  %s %v\n", w.Percent, strings.Repeat("█", max(1, int(math.Round(length)))), round(w.Time))
		}
	}
}
