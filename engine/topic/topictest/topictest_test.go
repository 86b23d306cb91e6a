package topictest_test

import (
	"hash/crc64"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/topic"
	"logbook/engine/topic/topictest"
)

type partitionerFunc func(key []byte, n int) int

func (partitionerFunc) Name() string                      { return "mine" }
func (r partitionerFunc) Partition(key []byte, n int) int { return r(key, n) }

func TestPartitionerConformance(t *testing.T) {
	for _, r := range []topic.Partitioner{topic.SHA256, topic.FNV1a, topic.Murmur2, topic.CRC32} {
		assert.NoError(t, topictest.TestPartitioner(r))
	}
	turn := 0
	for want, bad := range map[string]partitionerFunc{
		"to partition -": func(key []byte, n int) int { return int(int8(len(key)*37)) % n },
		"once to":        func(_ []byte, n int) int { turn++; return turn % n },
		"keys to":        func(_ []byte, n int) int { return 0 },
		"changes":        func(key []byte, n int) int { clear(key); return topic.FNV1a.Partition([]byte{byte(len(key))}, n) },
		// This partitioner uses a weak hash (a CRC), so it spreads short keys unevenly. The map key is a fragment of the
		// expected error message.
		"letters to": func(key []byte, n int) int {
			best, score := 0, uint64(0)
			for p := range n {
				if s := crc64.Checksum(append([]byte{byte(p), 0}, key...), crc64.MakeTable(crc64.ECMA)); s >= score {
					best, score = p, s
				}
			}
			return best
		},
	} {
		assert.ErrorContains(t, topictest.TestPartitioner(bad), want)
	}
}
