package service_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// A partition that does not exist must not be reported as NotLeader, which callers would retry.
func TestProducerStateOfUnknownPartition(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 1, 1)
	b.createTopic("deleted", 1, 1)
	require.NoError(t, b.changeTopic(controller.TopicChange{Name: "deleted", Delete: true}))
	for p, want := range map[service.Partition]failure.Code{
		{Topic: "missing"}:         failure.UnknownTopic,
		{Topic: "deleted"}:         failure.UnknownTopic,
		{Topic: "flights", ID: 1}:  failure.UnknownPartition,
		{Topic: "flights", ID: -1}: failure.UnknownPartition,
	} {
		_, err := b.all[1].OpenTransactions(p)
		assert.Equal(t, want, requireFailure(t, err).Code, "open transactions of %s", p)
		_, err = b.all[1].Producers(p)
		assert.Equal(t, want, requireFailure(t, err).Code, "producers of %s", p)
	}
}

// In a recreated topic, a producer's first batch may have any sequence number, but only once the producer has had the
// chance to retry its earlier batches.
func TestFirstBatchInRecreatedTopic(t *testing.T) {
	type attempt struct {
		sequence int32
		stored   bool
	}
	for name, c := range map[string]struct {
		attempts []attempt
		want     []string
	}{
		"running producer":     {[]attempt{{5, false}, {6, false}, {5, true}, {6, true}}, []string{"5", "6"}},
		"its first batch lost": {[]attempt{{6, false}, {5, false}, {6, false}, {5, true}, {6, true}}, []string{"5", "6"}},
		"new producer":         {[]attempt{{1, false}, {2, false}, {0, true}, {1, true}, {2, true}}, []string{"0", "1", "2"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := start(t, 1, nil)
			b.createTopic("flights", 1, 1)
			_, err := await(b, "the deletion", func(done func(struct{}, error)) {
				b.all[1].ChangeTopic(controller.TopicChange{Name: "flights", Delete: true}, func(err error) { done(struct{}{}, err) })
			})
			require.NoError(t, err)
			b.createTopic("flights", 1, 1)
			b.awaitLeader(flights, 1)
			for i, a := range c.attempts {
				_, err := b.produceIdempotent(1, flights, a.sequence, fmt.Sprint(a.sequence))
				if a.stored {
					require.NoError(t, err, "attempt %d", i)
				} else {
					require.True(t, requireFailure(t, err).Retriable(), "attempt %d: %v", i, err)
				}
			}
			assert.Equal(t, c.want, b.read(flights))
		})
	}
}

func TestProducerExpirationSetting(t *testing.T) {
	b := start(t, 1, nil)
	b.createTopic("flights", 1, 1)
	b.awaitLeader(flights, 1)
	sequence := int32(0)
	expiresAfter := func(idle time.Duration) {
		_, err := b.produceIdempotent(1, flights, sequence, "x")
		require.NoError(t, err)
		sequence++
		for _, want := range []int{1, 0} {
			b.now = b.now.Add(idle * 2 / 3)
			require.NoError(t, b.all[1].Maintain())
			producers, err := b.all[1].Producers(flights)
			require.NoError(t, err)
			require.Len(t, producers, want)
		}
	}
	expiresAfter(24 * time.Hour)
	require.NoError(t, b.awaitErr("a setting", func(done func(error)) {
		b.all[1].ChangeBroker(controller.BrokerSettingsChange{Broker: replica.None, Settings: map[string]*string{"producer.id.expiration.ms": new("60000")}}, done)
	}))
	expiresAfter(time.Minute)
}

// Producer state is loaded from the latest snapshot, so corruption in an older segment does not stop idempotent writes.
func TestColdCorruptionDoesNotStopIdempotentProducers(t *testing.T) {
	b := start(t, 1, func(c *service.Config) { c.Log.SegmentBytes = 1 << 10 })
	b.createTopic("flights", 1, 1)
	b.awaitLeader(flights, 1)
	const n = 30
	for i := range int32(n) {
		_, err := b.produceIdempotent(1, flights, i, strings.Repeat("x", 100))
		require.NoError(t, err)
	}
	require.NoError(t, b.close(1))
	b.corrupt(1, flights)
	b.open(1)
	b.advance(2 * time.Minute)
	require.Equal(t, []service.Partition{flights}, b.all[1].Unusable(), "the scrub has found the corruption")

	for _, sequence := range []int32{n - 1, n} { // a retry, and a new batch
		at, err := b.produceIdempotent(1, flights, sequence, strings.Repeat("x", 100))
		require.NoError(t, err)
		assert.EqualValues(t, sequence, at.BaseOffset)
	}
}
