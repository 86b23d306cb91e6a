package streamplug

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestPartitioner(t *testing.T) {
	for p, want := range map[int]string{-1: "has partitions 0 to 5", 6: "has partitions 0 to 5", 0: "the load is uneven"} {
		assert.Contains(t, Partitioner(func([]byte, int) int { return p }, 6), want)
	}
	assert.True(t, Partitioner(func([]byte, int) int { return 0 }, 1).OK())
}
