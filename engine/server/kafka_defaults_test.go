package server_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/server"
)

// LOGBOOK_DEFAULTS=kafka changes only the settings that are not set explicitly.
func TestKafkaDefaults(t *testing.T) {
	s, err := server.LoadSettings(environment(map[string]string{"LOGBOOK_DEFAULTS": "Kafka"}))
	require.NoError(t, err)
	c, err := s.Config(nil)
	require.NoError(t, err)
	assert.Equal(t, []any{1, 1, 30 * time.Second, 3 * time.Second}, []any{c.MinInSync, c.Replication, c.LagTimeout, c.InitialRebalanceDelay})
	assert.Equal(t, map[string]string{
		"log.retention.ms": "604800000", "log.segment.bytes": "1073741824", "offsets.retention.minutes": "10080",
	}, map[string]string(c.NewCluster))

	s, err = server.LoadSettings(environment(map[string]string{
		"LOGBOOK_DEFAULTS": "kafka", "LOGBOOK_RETENTION_AGE": "0", "LOGBOOK_MIN_IN_SYNC": "2", "LOGBOOK_INITIAL_REBALANCE_DELAY": "1s",
	}))
	require.NoError(t, err)
	c, err = s.Config(nil)
	require.NoError(t, err)
	assert.Equal(t, []any{2, time.Second}, []any{c.MinInSync, c.InitialRebalanceDelay})
	assert.NotContains(t, c.NewCluster, "log.retention.ms")

	_, err = server.LoadSettings(environment(map[string]string{"LOGBOOK_DEFAULTS": "confluent"}))
	assert.ErrorContains(t, err, "kafka or logbook")
}
