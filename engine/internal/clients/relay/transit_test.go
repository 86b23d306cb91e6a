package relay

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/stream"
)

func TestTransitKeepsTheLowestOffsets(t *testing.T) {
	a, b := stream.Partition{Topic: "a"}, stream.Partition{Topic: "b"}
	var pending transit
	pending.add(a, []mark{{offset: 7, end: 10}, {offset: 8, end: 20}})
	pending.add(b, []mark{{offset: 0, end: 30}, {offset: 1, end: 40}})
	pending.add(a, []mark{{offset: 3, end: 50}, {offset: 4, end: unprinted}}) // after a rebalance

	for _, step := range []struct {
		size    int64
		removed bool
		want    map[stream.Partition]int64
	}{
		{9, false, map[stream.Partition]int64{a: 3, b: 0}},
		{39, true, map[stream.Partition]int64{a: 3, b: 1}},
		{39, false, map[stream.Partition]int64{a: 3, b: 1}},
		{50, true, map[stream.Partition]int64{a: 4}},
	} {
		assert.Equal(t, step.removed, pending.removeUpTo(step.size), step.size)
		assert.Equal(t, step.want, pending.firstOffsets(), step.size)
	}
}
