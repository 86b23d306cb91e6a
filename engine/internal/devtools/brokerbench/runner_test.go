package main

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func fakeBench(w workload, rounds int) *bench {
	b := &bench{workloads: []workload{w}, rounds: rounds, flush: func() {}}
	b.load.quiesce = func() {}
	for _, name := range []string{ours, apache, bare} {
		b.targets = append(b.targets, target{name: name, product: name, addresses: []string{name}})
	}
	return b
}

// A turn reports when it ran, or -1 if it is the first after a setup.
func TestSamplesOfARoundAreAdjacentTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		setups, open := map[string]int{}, 0
		b := fakeBench(repeated(func(_ context.Context, t trial) error {
			setups[t.name]++
			open++
			defer func() { open-- }()

			for at := -1.0; t.report([]float64{at}); at = time.Since(start).Seconds() {
				time.Sleep(time.Second)
			}
			return nil
		}, syncedWithoutBare, costRow("at", "s")), 42)
		b.warmup = time.Second
		require.NoError(t, b.run(t.Context()))

		first, second := b.starts[0]["at"][ours], b.starts[0]["at"][apache]
		require.Len(t, first, 42)
		require.Len(t, second, 42)
		gaps := map[float64]bool{}
		for i := range first {
			assert.Greater(t, min(first[i], second[i]), float64(roundsPerSet), "a warm-up was counted")
			gaps[first[i]-second[i]] = true
		}
		assert.Equal(t, map[float64]bool{-1: true, 1: true}, gaps)
		assert.Equal(t, 42/roundsPerSet, setups[ours])
		assert.Zero(t, open)
	})
}

func TestOneShotWorkloadHasASetupForEachRound(t *testing.T) {
	runs := map[string]float64{}
	b := fakeBench(oneShot(func(_ context.Context, t trial) ([]float64, error) {
		runs[t.name]++
		return []float64{runs[t.name]}, nil
	}, synced, row{name: "run"}), 9)

	require.NoError(t, b.run(t.Context()))
	assert.Equal(t, []float64{1, 2, 3, 4, 5, 6, 7, 8, 9}, b.starts[0]["run"][bare])
}

// The failure is in the setup, in a turn or in the cleanup.
func TestFailureEndsTheRun(t *testing.T) {
	for turns := range 5 {
		b := fakeBench(repeated(func(_ context.Context, t trial) error {
			for i := 0; (i < turns || t.name != bare) && t.report([]float64{1}); i++ {
			}
			if t.name == bare {
				return io.ErrClosedPipe
			}
			return nil
		}, synced, row{name: "rate"}), 2)

		err := b.run(t.Context())
		assert.ErrorIs(t, err, io.ErrClosedPipe)
		assert.ErrorContains(t, err, `"rate": bare broker`)
	}
}

func TestLongTurns(t *testing.T) {
	w := oneShot(func(_ context.Context, t trial) ([]float64, error) {
		return []float64{t.duration.Seconds(), 0}, nil
	}, synced, throughputRows("rate")...)
	b := fakeBench(w, 1)
	b.workloads, b.load.duration = append(b.workloads, inLongTurns(w, 3)), 2*time.Second

	require.NoError(t, b.run(t.Context()))
	assert.Contains(t, b.table(), "| rate | MB/s | 2 | 2 | 2 |")
	assert.Contains(t, b.table(), "| ↳ in turns 3 times as long | MB/s | 6 | 6 | 6 |")
}
