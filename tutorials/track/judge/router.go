package judge

import (
	"fmt"
	"hash/fnv"
	"strings"
	"testing"

	"logbook/engine/topic"
	"logbook/engine/topic/topictest"
)

// Partitioner is the router that lesson 05 builds.
type Partitioner interface {
	Partition(key []byte, n int) int
}

// namedPartitioner adapts a Partitioner to topic.Partitioner.
type namedPartitioner struct{ Partitioner }

func (namedPartitioner) Name() string { return "Router" }

var _ topic.Partitioner = namedPartitioner{}

// Router grades lesson 05: a partitioner.
func Router(t *testing.T, open func() Partitioner) {
	checkRouter(t, func() Partitioner { return tracedRouter{open()} })
}

func checkRouter(t *testing.T, open func() Partitioner) {
	check(t, "keys are hashed with FNV-1a", func() error {
		for key, want := range map[string]int{"k": 0, "flight": 2, "zürich": 4, "": 1} {
			if got := open().Partition([]byte(key), 5); got != want {
				return fmt.Errorf("key %q goes to partition %d of 5; its 32-bit FNV-1a hash, unsigned, modulo 5 is %d", key, got, want)
			}
		}
		return checkHashes(open())
	})
	check(t, "keys are spread evenly and deterministically", func() error { return topictest.TestPartitioner(namedPartitioner{open()}) })
	check(t, "an empty key is a key", func() error {
		r := open()
		first := r.Partition([]byte{}, 7)
		for range 20 {
			if p := r.Partition([]byte{}, 7); p != first {
				return fmt.Errorf("the empty key goes to partition %d, and then to %d: only nil means no key", first, p)
			}
		}
		return nil
	})
	check(t, "records without a key are assigned round-robin", func() error {
		for n := 1; n <= 4; n++ {
			r := open()
			for i := range 3 * n {
				r.Partition([]byte("a record with a key in between"), n)
				if p := r.Partition(nil, n); p != i%n {
					return fmt.Errorf("record %d without a key goes to partition %d of %d, want %d", i, p, n, i%n)
				}
			}
		}
		return nil
	})
	check(t, "newly added partitions are used", func() error {
		r := open()
		for range 5 {
			r.Partition(nil, 2)
		}
		used := map[int]bool{}
		for range 6 {
			p := r.Partition(nil, 3)
			if p < 0 || p > 2 {
				return fmt.Errorf("partition %d is out of range for a topic with 3 partitions", p)
			}
			used[p] = true
		}
		if len(used) != 3 {
			return fmt.Errorf("6 records without a key use only %d of 3 partitions", len(used))
		}
		return nil
	})
}

// checkHashes gives one router long and binary keys, and large topics.
func checkHashes(r Partitioner) error {
	long := []byte(strings.Repeat("airport/", 200) + "DTW")
	for _, key := range [][]byte{[]byte(" Order 17\n"), {0, 255, 128, 0}, long} {
		h := fnv.New32a()
		h.Write(key)

		for _, n := range []int{1, 12, 64, 1000, 100_003} {
			want := int(h.Sum32() % uint32(n))
			if got := r.Partition(key, n); got != want {
				return fmt.Errorf("key %s goes to partition %d of %d; its FNV-1a hash gives %d",
					formatBytes(key), got, n, want)
			}
		}
	}
	return nil
}
