package streamplug

import (
	"hash/maphash"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/topic"
)

func TestPartitioner(t *testing.T) {
	for p, want := range map[int]string{-1: "has partitions 0 to 5", 6: "has partitions 0 to 5", 0: "the load is uneven"} {
		assert.Contains(t, Partitioner(func([]byte, int) int { return p }, 6), want)
	}
	assert.Contains(t, Partitioner(func([]byte, int) int { return 0 }, 1), "REJECTED")
}

func TestPartitionerApprovesFunctionsThatShareAName(t *testing.T) {
	for _, p := range []topic.Partitioner{topic.Murmur2, topic.CRC32} {
		require.True(t, Partitioner(p.Partition, 1).OK(), p.Name())
	}
}

func TestPartitionerRejectsWhatARestartChanges(t *testing.T) {
	seed, arrival := maphash.MakeSeed(), map[string]int{}
	for name, answer := range map[string]func([]byte, int) int{
		"a random seed": func(key []byte, n int) int { return int(maphash.Bytes(seed, key) % uint64(n)) },
		"a table in memory": func(key []byte, n int) int {
			if _, seen := arrival[string(key)]; !seen {
				arrival[string(key)] = len(arrival)
			}
			return arrival[string(key)] % n
		},
	} {
		assert.Regexp(t, "^REJECTED: .* after a restart$", Partitioner(answer, 2), name)
	}
}
