package service_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/service"
	"logbook/engine/vfs"
)

// restartAfter stops broker 1, restarts it after the given downtime, and advances the clock by two more minutes.
func (b *brokers) restartAfter(downtime time.Duration) {
	require.NoError(b.t, b.close(1))
	b.now = b.now.Add(downtime)
	b.open(1)
	b.advance(2 * time.Minute)
}

func TestScrubScheduleSurvivesRestarts(t *testing.T) {
	for name, downtime := range map[string]time.Duration{
		"due while stopped": 13 * time.Hour, "due while running": 12*time.Hour - 10*time.Minute, "clock set back": -100 * time.Hour,
	} {
		t.Run(name, func(t *testing.T) {
			b := start(t, 1, nil)
			b.createTopic("flights", 1, 1)
			b.write(1, flights, "a")
			b.advance(2 * time.Minute)
			b.corrupt(1, flights)
			b.restartAfter(12 * time.Hour)
			require.Empty(t, b.all[1].Unusable(), "a restart does not repeat a recent pass")
			b.restartAfter(downtime)
			b.advance(10 * time.Minute)
			assert.Equal(t, []service.Partition{flights}, b.all[1].Unusable())
		})
	}
}

func TestScrubResumesInterruptedPass(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 2, 1)
	second := service.Partition{Topic: "flights", ID: 1}
	for _, p := range []service.Partition{flights, second} {
		b.write(1, p, "a")
		b.corrupt(1, p)
	}
	require.NoError(t, vfs.WriteSealed(b.disks[1], "data/scrub", []byte(`{"next":{"topic":"flights","partition":1}}`)))
	b.restartAfter(0)
	assert.Equal(t, []service.Partition{second}, b.all[1].Unusable())
}
