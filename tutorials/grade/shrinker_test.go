package grade

import (
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

type (
	failsFunc  = func([]string) bool
	shrinkFunc = func([]string, failsFunc) []string
)

func forwardPass(steps []string, fails failsFunc) []string {
	for i := 0; i < len(steps); {
		if fewer := withoutStep(steps, i); fails(fewer) {
			steps = fewer
		} else {
			i++
		}
	}
	return steps
}

// backwardPass overwrites steps, which the exercise allows.
func backwardPass(steps []string, fails failsFunc) []string {
	for i := range slices.Backward(steps) {
		if fails(withoutStep(steps, i)) {
			steps = slices.Delete(steps, i, i+1)
		}
	}
	return steps
}

func concurrentPass(steps []string, fails failsFunc) []string {
	removable := make([]bool, len(steps))
	var trials sync.WaitGroup
	for i := range steps {
		trials.Go(func() { removable[i] = fails(withoutStep(steps, i)) })
	}
	trials.Wait()

	if i := slices.Index(removable, true); i >= 0 {
		return withoutStep(steps, i)
	}
	return steps
}

// repeatPass repeats a pass until it removes nothing, but at most limit times.
func repeatPass(limit int, pass shrinkFunc) shrinkFunc {
	return func(steps []string, fails failsFunc) []string {
		for range limit {
			before := len(steps)
			steps = pass(steps, fails)
			if len(steps) == before {
				break
			}
		}
		return steps
	}
}

// ddmin tries ever smaller chunks, each alone and then its complement.
func ddmin(steps []string, fails failsFunc) []string {
	for size := len(steps); size > 0; size /= 2 {
		for at := 0; at < len(steps); at += size {
			end := min(at+size, len(steps))
			for _, fewer := range [][]string{steps[at:end], slices.Concat(steps[:at], steps[end:])} {
				if len(fewer) < len(steps) && fails(fewer) {
					return ddmin(fewer, fails)
				}
			}
		}
	}
	return steps
}

// shrinkBy returns a recursive shrinker that tries remove at each index.
func shrinkBy(remove func(steps []string, i int) []string) shrinkFunc {
	return func(steps []string, fails failsFunc) []string {
		for i := range steps {
			if fewer := remove(steps, i); len(fewer) < len(steps) && fails(fewer) {
				return shrinkBy(remove)(fewer, fails)
			}
		}
		return steps
	}
}

// shrinkExcept returns a shrinker that overlooks step i of n if skip says so.
func shrinkExcept(skip func(i, n int) bool) shrinkFunc {
	return shrinkBy(func(steps []string, i int) []string {
		if skip(i, len(steps)) {
			return steps
		}
		return withoutStep(steps, i)
	})
}

func TestShrinker(t *testing.T) {
	const notMinimal, notSubsequence = "can still go", "not a subsequence"
	checkGrader(t, Shrinker, map[string]shrinkFunc{
		"forward":            repeatPass(40, forwardPass),
		"backward, in place": repeatPass(40, backwardPass),
		"goroutines":         repeatPass(40, concurrentPass),
		"recursive":          shrinkBy(withoutStep),
		"ddmin":              ddmin,
	}, map[string]wrong[shrinkFunc]{
		"unchanged":          {func(s []string, _ failsFunc) []string { return s }, notMinimal},
		"nothing":            {func([]string, failsFunc) []string { return nil }, "does not fail"},
		"one backward pass":  {backwardPass, notMinimal},
		"two passes":         {repeatPass(2, forwardPass), notMinimal},
		"30 forward passes":  {repeatPass(30, forwardPass), notMinimal},
		"30 backward passes": {repeatPass(30, backwardPass), notMinimal},
		"keeps the first":    {shrinkExcept(func(i, _ int) bool { return i == 0 }), "a can"},
		"keeps the last":     {shrinkExcept(func(i, n int) bool { return i == n-1 }), "b can"},
		"never empty":        {shrinkExcept(func(_, n int) bool { return n == 1 }), "[] fails"},
		"only short ones":    {shrinkExcept(func(_, n int) bool { return n > 32 }), notMinimal},
		"only cuts the end":  {shrinkBy(func(s []string, i int) []string { return s[:i] }), "a can"},
		"there and back once": {func(s []string, fails failsFunc) []string {
			return backwardPass(forwardPass(s, fails), fails)
		}, notMinimal},
		"removes equal steps together": {shrinkBy(func(s []string, i int) []string {
			return slices.DeleteFunc(slices.Clone(s), func(v string) bool { return v == s[i] })
		}), "you returned [a a]"},
		"tries with slices.Delete": {shrinkBy(func(s []string, i int) []string {
			return slices.Delete(s, i, i+1)
		}), notSubsequence},
		"tries with append": {shrinkBy(func(s []string, i int) []string {
			return append(s[:i], s[i+1:]...)
		}), notSubsequence},
		"reversed": {func(s []string, fails failsFunc) []string {
			s = ddmin(s, fails)
			slices.Reverse(s)
			return s
		}, notSubsequence},
		"judges each step alone": {func(s []string, fails failsFunc) (kept []string) {
			for i, step := range s {
				if !fails(withoutStep(s, i)) {
					kept = append(kept, step)
				}
			}
			return kept
		}, "does not fail"},
		"keeps the old length": {func(s []string, fails failsFunc) []string {
			for i := range s {
				if fewer := withoutStep(s, i); fails(fewer) {
					s = fewer
				}
			}
			return s
		}, "shrink([a b], fails), where the schedules that fail are [a b], [b], panics"},
	})
}

func TestShrinkerShowsASmallCounterexample(t *testing.T) {
	require.EqualError(t, Shrinker(forwardPass),
		"you returned [a b], but b can still go, because [a] fails too:\n"+
			"  schedule to shrink:  [a b c]\n"+
			"  schedules that fail: [a b c], [a], [a b]")
}
