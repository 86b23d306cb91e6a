package grade

import (
	"slices"
	"testing"
)

func TestSafeToStop(t *testing.T) {
	type answer = func(int, []Partition) bool
	unless := func(needs func(int, Partition) bool) answer {
		return func(broker int, all []Partition) bool {
			return !slices.ContainsFunc(all, func(p Partition) bool { return needs(broker, p) })
		}
	}
	right := unless(func(b int, p Partition) bool { return slices.Contains(p.ISR, b) && len(p.ISR)-1 < p.MinISR })
	checkGrader(t, SafeToStop, map[string]answer{
		"counting": right,
		"removing the broker": unless(func(b int, p Partition) bool {
			rest := slices.DeleteFunc(p.ISR, func(id int) bool { return id == b })
			return len(rest) < min(p.MinISR, len(p.ISR))
		}),
	}, map[string]wrong[answer]{
		"counting replicas":   {unless(func(b int, p Partition) bool { return slices.Contains(p.ISR, b) && len(p.Replicas) <= p.MinISR }), "too few"},
		"ignoring membership": {unless(func(_ int, p Partition) bool { return len(p.ISR) <= p.MinISR }), "would wait"},
		"off by one":          {unless(func(b int, p Partition) bool { return slices.Contains(p.ISR, b) && len(p.ISR) < p.MinISR }), "too few"},
		"the first partition": {func(b int, all []Partition) bool { return right(b, all[:1]) }, "partition 1"},
	})
}
