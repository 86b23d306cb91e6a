package service_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/service"
)

func (b *brokers) recoverFlights(id service.BrokerID) error {
	return b.awaitErr("a recovery", func(done func(error)) { b.all[id].Recover(flights, done) })
}

// loseLog restarts a broker without the files of flights whose names end in one of the suffixes.
func (b *brokers) loseLog(id service.BrokerID, suffixes ...string) {
	b.kill(id)
	for _, name := range b.disks[id].Files(partitionDir) {
		for _, suffix := range suffixes {
			if strings.HasSuffix(name, suffix) {
				require.NoError(b.t, b.disks[id].Remove(name))
			}
		}
	}
	b.open(id)
	b.advance(3 * time.Second)
}

func TestRecoverOfUnknownPartition(t *testing.T) {
	b := start(t, 1, func(*service.Config) {})
	b.advance(time.Second)

	assert.ErrorIs(t, b.recoverFlights(1), failure.UnknownPartition)
	err := b.awaitErr("a catch-up", func(done func(error)) { b.all[1].CatchUp(flights, done) })
	assert.ErrorIs(t, err, failure.UnknownPartition)
}

func TestRecoverWithAnEmptyLogRewindsGroups(t *testing.T) {
	for _, kind := range []string{"manual", "quorum"} {
		t.Run(kind, func(t *testing.T) {
			b := start(t, 1, func(c *service.Config) { c.Controller = kind })
			b.advance(3 * time.Second)
			b.createTopic("flights", 1, 1)
			b.fill(1, 3)
			b.awaitCoordinator()
			b.commit("stopped", flights, 3)
			leave := b.joinFlights("running")
			b.loseLog(1, "")

			require.ErrorContains(t, b.recoverFlights(1), `group "running" reads flights/0`)
			assert.Empty(t, b.disks[1].Files(partitionDir))
			assert.EqualValues(t, 3, b.commitOf("stopped").Offset)

			leave()
			require.NoError(t, b.recoverFlights(1))
			b.fill(1, 5)
			assert.Zero(t, b.commitOf("stopped").Offset)
		})
	}
}

func TestRecoverReplacesAHalfDeletedLog(t *testing.T) {
	t.Run("only replica", func(t *testing.T) {
		b := start(t, 1, nil)
		b.createTopic("flights", 1, 1)
		b.fill(1, 3)
		b.loseLog(1, ".log", "checkpoint")

		require.NoError(t, b.recoverFlights(1))
		b.write(1, flights, "new")
		assert.Equal(t, []string{"new"}, b.read(flights))
	})

	t.Run("follower", func(t *testing.T) {
		b := start(t, 3, nil)
		b.createTopic("flights", 1, 3)
		b.fill(b.leader(1, flights), 3)
		follower := b.successor(flights)
		b.loseLog(follower, ".log", "checkpoint")

		require.NoError(t, b.recoverFlights(follower))
		assert.Empty(t, b.all[follower].Unusable())
	})

	for _, lost := range []string{".log", "checkpoint"} {
		t.Run("not if it lacks only "+lost, func(t *testing.T) {
			b := start(t, 1, nil)
			b.createTopic("flights", 1, 1)
			b.fill(1, 3)
			b.loseLog(1, lost)

			assert.ErrorIs(t, b.recoverFlights(1), failure.Damaged)
		})
	}
}

func TestRecoverFailsIfTheLeaderHasNoLog(t *testing.T) {
	b := startReuseScenario(t)
	b.loseLog(3, "")
	b.open(2)
	b.advance(5 * time.Second)

	assert.ErrorIs(t, b.recoverFlights(2), failure.Unavailable)
}
