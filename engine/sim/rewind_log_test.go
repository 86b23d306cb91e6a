package sim

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/topic"
)

func TestRewindLogExcusesOnlyTheOffsetsOfRewinds(t *testing.T) {
	var rewinds rewindLog
	p, other := topic.Partition{Topic: "t"}, topic.Partition{Topic: "t", ID: 1}
	logger := slog.New(&rewinds)
	logger.Warn(coordinator.RewindMessage, "group", "g", "partition", p, "from", 10, "to", 5)
	logger.Warn(coordinator.RewindMessage, "group", "g", "partition", p, "from", 5, "to", 2)
	logger.Warn("another message", "group", "g", "partition", p, "from", 10, "to", 0)

	assert.True(t, rewinds.moved("g", p, 10, 5))
	assert.True(t, rewinds.moved("g", p, 10, 2))
	assert.False(t, rewinds.moved("g", p, 10, 0))
	assert.False(t, rewinds.moved("g", p, 12, 5), "a later commit")
	assert.False(t, rewinds.moved("h", p, 10, 5))
	assert.False(t, rewinds.moved("g", other, 10, 5))
}
