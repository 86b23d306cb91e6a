package kafkatest

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A client can retry for long in real time while the virtual clock stands still. runInBubble must
// not take that for a hang, unless the retries outlast the outage's limit.
func TestRefusalsCountAsProgress(t *testing.T) {
	t.Parallel()
	produce := series{label: "Produce"}
	r := &Run{Cluster: Start(t, Options{}), trace: newTrace(injection{})}
	r.trace.planned.series = produce
	r.setOutage(time.Hour)

	for range maxRefusals {
		before := r.waits.Load()
		require.True(t, r.refuses(produce))
		require.Greater(t, r.waits.Load(), before)
	}

	before := r.waits.Load()
	assert.False(t, r.refuses(produce))
	assert.Equal(t, before, r.waits.Load())
}
