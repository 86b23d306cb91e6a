package service_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/service"
)

// shortenLastISRMember stops brokers 4, 5 and 3 when they have 4, 8 and 8 records. Broker 3 then
// loses two of them without a trace, as if its directory had been restored from a copy.
func (b *repairScenario) shortenLastISRMember() {
	b.writeUntil(4)
	b.dropFollower(4)
	b.writeUntil(8)
	b.dropFollower(5)
	b.kill(3)

	l, err := commitlog.Open(partitionDir, commitlog.Options{FS: b.disks[3]})
	require.NoError(b.t, err)
	_, err = l.Truncate(6)
	require.NoError(b.t, err)
	require.NoError(b.t, l.Close())
}

func (b *repairScenario) stored(id service.BrokerID) (values []string) {
	for r, err := range b.all[id].LocalRecords(flights) {
		require.NoError(b.t, err)
		values = append(values, string(r.Value))
	}
	return values
}

func TestFollowerKeepsCommittedRecords(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	b := startFiveBrokers(t, func(c *service.Config) {
		c.Log.Logger = slog.New(slog.NewTextHandler(&log, nil))
	})
	b.shortenLastISRMember()
	committed := b.written
	b.written = append([]string(nil), committed[:6]...)

	b.open(3)
	b.open(4)
	b.advance(3 * time.Second)
	b.written = append(b.written, "new")
	b.write(3, flights, "new")

	for start := 1; start <= 2; start++ {
		b.open(5)
		b.advance(3 * time.Second)
		for end := b.now.Add(time.Second); b.now.Before(end); b.step() {
			require.ErrorContains(t, b.replicationProblem(5), "offsets 6 to 7; to keep them aside "+
				"and follow the leader, stop broker 5, move "+partitionDir+" out of")
		}
		assert.Equal(t, committed, b.stored(5))
		assert.NotContains(t, b.assignment().ISR, service.BrokerID(5))
		assert.Equal(t, start, strings.Count(log.String(), "refusing to truncate committed records"))
		b.kill(5)
	}

	damages["missing"](b, 5)
	b.open(5)
	b.requireReplicasHold(b.written)
	assert.NoError(t, b.replicationProblem(5))
}

func TestAcceptedLossOfCommittedRecordsReachesFollower(t *testing.T) {
	for name, lose := range map[string]func(*repairScenario){
		"deferred fsync": func(b *repairScenario) {
			flush := map[string]*string{"flush.ms": new("100")}
			require.NoError(b.t, b.changeTopic(controller.TopicChange{Name: "flights", Settings: flush}))
			b.shortenLastISRMember()
			b.open(3)
			b.advance(3 * time.Second)
		},
		"repair": func(b *repairScenario) {
			b.shortenLastISRMember()
			b.loseRecords(3, 0)
			b.open(3)
		},
		"repair, and another leader since": func(b *repairScenario) {
			b.shortenLastISRMember()
			b.loseRecords(3, 0)
			b.open(3)
			b.open(4)
			b.runUntil("broker 4 leads", func() bool { return b.assignment().Leader == 4 })
		},
		"repair, and its marker deleted": func(b *repairScenario) {
			b.shortenLastISRMember()
			b.loseRecords(3, 5)
			require.NoError(b.t, b.disks[3].Remove(repairMarker))
			b.open(3)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := startFiveBrokers(t, func(*service.Config) {})
			lose(b)

			b.open(5)
			b.advance(5 * time.Second)
			assert.Contains(t, b.assignment().ISR, service.BrokerID(5))
			assert.Equal(t, b.written[:6], b.stored(5))
		})
	}
}
