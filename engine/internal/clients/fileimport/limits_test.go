package fileimport

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
	"logbook/engine/topic"
)

func TestLimitsStateTheLargestRecord(t *testing.T) {
	const kafka, native = 0, 1 << 16
	for _, c := range []struct {
		setting                       string
		maxKeyBytes, headers, largest int
	}{
		{"1048588", native, 0, 1 << 20},
		{"1048580", native, 0, 1 << 20},
		{"1000", native, 20, 1000},
		{"3000000", native, 0, 3_000_000},
		{"1048588", kafka, 0, 1048588 - 72},
		{"1000", kafka, 0, 1000 - 70},
		{"1000", kafka, 20, 1000 - 70 - 2*20},
	} {
		limits := NewLimits(topic.Settings{"max.message.bytes": c.setting}, time.Now)
		limits.MaxKeyBytes = c.maxKeyBytes
		r := record.Record{Value: make([]byte, c.largest), Headers: make([]record.Header, c.headers)}
		assert.NoError(t, limits.Check(r), c)

		r.Value = append(r.Value, 0)
		want := fmt.Sprintf("has %d bytes, over the topic's limit of %d;", c.largest+1, c.largest)
		assert.ErrorContains(t, limits.Check(r), want, c)
	}
}

func TestOnlyAStorableRecordIsExpired(t *testing.T) {
	now := time.Now()
	settings := topic.Settings{"retention.ms": "1000", "message.timestamp.before.max.ms": "5000"}
	limits := NewLimits(settings, func() time.Time { return now })
	check := func(at time.Time) error { return limits.Check(record.Record{Timestamp: at}) }

	assert.NoError(t, check(time.Time{}))
	assert.NoError(t, check(time.UnixMilli(-1)))
	assert.NoError(t, check(now.Add(-time.Second)))
	assert.ErrorIs(t, check(now.Add(-2*time.Second)), ErrExpired)

	err := check(now.Add(-6 * time.Second))
	require.ErrorContains(t, err, "too old for the topic")
	assert.NotErrorIs(t, err, ErrExpired)
}
