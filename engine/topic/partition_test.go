package topic

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTurnsAreBoundedUnderTopicChurn(t *testing.T) {
	var turns RoundRobinCounters
	for round := range 100 {
		require.Equal(t, round%7, turns.Take("live", 7), "a topic in use keeps its rotation")
		for i := range 1000 {
			turns.Take(strconv.Itoa(1000*round+i), 3)
		}
		require.LessOrEqual(t, len(turns.recent)+len(turns.older), 2*maxRecentTopics)
	}
}

func TestEvictionDoesNotSkewPartitions(t *testing.T) {
	const topics = 3 * maxRecentTopics // so many topics that each one's round-robin counter is evicted before its next use
	var turns RoundRobinCounters
	for i := range topics {
		turns.Take(strconv.Itoa(i), 4)
	}
	var load [4]int
	for i := range topics {
		load[turns.Take(strconv.Itoa(i), 4)]++
	}
	for _, n := range load {
		assert.InEpsilon(t, topics/4, n, 0.05)
	}
}
