package topic_test

import (
	"bufio"
	"encoding/hex"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/topic"
)

// The expected partitions in the golden file were computed by independent implementations of the hash functions.
func TestPartitionersMatchGoldenTable(t *testing.T) {
	f, err := os.Open("../../testdata/routing.tsv")
	require.NoError(t, err)
	defer f.Close()
	lines := 0
	for s := bufio.NewScanner(f); s.Scan(); {
		if strings.HasPrefix(s.Text(), "#") {
			continue
		}
		col := strings.Split(s.Text(), "\t")
		require.Len(t, col, 5, s.Text())
		key, err := hex.DecodeString(col[0])
		require.NoError(t, err)
		n, err := strconv.Atoi(col[1])
		require.NoError(t, err)
		for i, partitioner := range []topic.Partitioner{topic.SHA256, topic.FNV1a, topic.Murmur2} {
			assert.Equal(t, col[2+i], fmt.Sprint(partitioner.Partition(key, n)), "%s of %q among %d", partitioner.Name(), key, n)
		}
		lines++
	}
	require.Greater(t, lines, 50)
	for i := range 1000 { // try many keys, to check that a negative hash never yields a negative partition
		key := fmt.Appendf(nil, "%d", i)
		for _, partitioner := range []topic.Partitioner{topic.SHA256, topic.FNV1a, topic.Murmur2} {
			p := partitioner.Partition(key, 7)
			require.True(t, p >= 0 && p < 7)
		}
	}
}

func TestNames(t *testing.T) {
	for _, good := range []string{"a", "A.b_c-9", "...", strings.Repeat("x", 249)} {
		assert.NoError(t, topic.CheckName("topic", good), good)
	}
	for _, bad := range []string{"", ".", "..", "a/b", `a\b`, "a b", "é", "a\x00", strings.Repeat("x", 250), "../escape"} {
		var ne *topic.NameError
		require.ErrorAs(t, topic.CheckName("topic", bad), &ne, bad)
	}
}

func TestCounts(t *testing.T) {
	var count *topic.CountError
	for _, n := range []int{-1, 0, topic.MaxPartitions + 1} {
		require.ErrorAs(t, topic.CheckCount("t", n), &count)
	}
	require.NoError(t, topic.CheckCount("t", topic.MaxPartitions))
	_, err := topic.PartitionerByName("random")
	var unknown *topic.PartitionerError
	require.ErrorAs(t, err, &unknown)
}

func TestTurnsStartAtPartitionZero(t *testing.T) {
	var turns topic.RoundRobinCounters
	assert.Zero(t, turns.Take("none", 0))
	var got []int
	for range 5 {
		got = append(got, turns.Choose("t", topic.Murmur2, nil, 3))
	}
	assert.Equal(t, []int{0, 1, 2, 0, 1}, got)
	assert.Zero(t, turns.Take("another", 3), "each topic has its own counter")
	assert.Equal(t, topic.Murmur2.Partition([]byte{}, 3), turns.Choose("t", topic.Murmur2, []byte{}, 3), "an empty key is a key")
}
