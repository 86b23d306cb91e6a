// Package topictest (public API) provides a conformance test for implementations of topic.Partitioner, in the style of
// testing/fstest.
package topictest

import (
	"fmt"
	"math/rand/v2"

	"logbook/engine/topic"
)

// TestPartitioner checks that a partitioner is correct and balanced. It must map every key, even an empty one, to a
// valid partition without modifying the key. Repeated calls must give the same result. Each partition must receive
// between 25% and 200% of the average number of keys.
func TestPartitioner(r topic.Partitioner) error {
	if r.Name() == "" {
		return fmt.Errorf("the partitioner's Name is empty")
	}
	for n := 1; n <= 13; n++ {
		load := make([]int, n)
		const keys = 4000
		for i := range keys {
			key := fmt.Appendf(nil, "key %d", i)
			if i%50 == 0 {
				key = []byte{byte(i), 0xff, byte(i >> 8)}[:i/50%4%3]
			}
			before := string(key)
			p := r.Partition(key, n)
			if p < 0 || p >= n {
				return fmt.Errorf("partitioner %s sends key %q to partition %d, outside 0 to %d", r.Name(), before, p, n-1)
			}
			if again := r.Partition(append(make([]byte, 0, 99), before...), n); again != p {
				return fmt.Errorf("partitioner %s is not deterministic: it sends key %q once to partition %d and once to %d", r.Name(), before, p, again)
			}
			if string(key) != before {
				return fmt.Errorf("partitioner %s changes the key %q; it must not modify its argument", r.Name(), before)
			}
			load[p]++
		}
		if err := checkBalance(r, load, keys, "keys"); err != nil {
			return err
		}
		if err := testEqualLengths(r, n); err != nil {
			return err
		}
	}
	return nil
}

func checkBalance(r topic.Partitioner, load []int, total int, kind string) error {
	for p, got := range load {
		if got > 2*total/len(load) || got < total/len(load)/4 {
			return fmt.Errorf("partitioner %s is unbalanced: it sends %d of %d %s to partition %d, want about %d (keys per partition: %v)",
				r.Name(), got, total, kind, p, total/len(load), load)
		}
	}
	return nil
}

// testEqualLengths checks the balance for uppercase keys of equal length, such as airport codes, which expose hashes
// that mix poorly.
func testEqualLengths(r topic.Partitioner, n int) error {
	const keys = 1000
	for length := 3; length <= 16; length++ {
		random := rand.New(rand.NewPCG(uint64(length), 0))
		load := make([]int, n)
		for range keys {
			key := make([]byte, length)
			for i := range key {
				key[i] = 'A' + byte(random.IntN(26))
			}
			p := r.Partition(key, n)
			if p < 0 || p >= n {
				return fmt.Errorf("partitioner %s sends key %q to partition %d, outside 0 to %d", r.Name(), key, p, n-1)
			}
			load[p]++
		}
		if err := checkBalance(r, load, keys, fmt.Sprintf("keys of %d letters", length)); err != nil {
			return err
		}
	}
	return nil
}
