package grade

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"time"

	"logbook/engine/lab"
	"logbook/engine/topic/topictest"
	"logbook/internal/fairtime"
)

// These environment variables are set in the process that Partitioner starts.
const (
	restartFuncEnv   = "LOGBOOK_GRADE_FUNC"   // name of the function being graded
	restartOutputEnv = "LOGBOOK_GRADE_OUTPUT" // file that receives its results
	restartWantEnv   = "LOGBOOK_GRADE_WANT"   // its results in the first process
)

type partitionFunc func(key []byte, n int) int

func (partitionFunc) Name() string                      { return "partitionFor" }
func (f partitionFunc) Partition(key []byte, n int) int { return f(key, n) }

// Partitioner grades lesson 05's partitioner. It must pass topictest.TestPartitioner, spread similar keys over many
// partitions, and give the same results after a restart.
//
// To check the latter, Partitioner runs the current program again with restartArgs. That process must reach the same
// call, where it reports its results and exits. A cell needs no arguments; a test passes a -test.run flag for itself.
func Partitioner(partition func(key []byte, n int) int, restartArgs ...string) (err error) {
	var last lastCall
	defer last.catch(&err)

	traced := partitionFunc(func(key []byte, n int) int {
		last.trace("partitioning key %.40q among %d partitions", key, n)
		return partition(key, n)
	})

	const partitions = 12
	// The last six are not in the sample flights, so an answer that remembers keys has not seen them earlier in the cell.
	keys := strings.Fields("ATL BOS DCA DEN DFW DTW HNL JFK LAS LAX LGA MIA ORD PHX SEA SFO AMS CDG FRA LHR NRT SYD")
	for size := 8; size <= 2048; size *= 2 {
		keys = append(keys, strings.Repeat("a", size), strings.Repeat("b", size))
	}
	keys = append(keys, "")
	sample := func() (results []byte) {
		for _, key := range keys {
			results = append(results, byte(traced([]byte(key), partitions)))
		}
		return results
	}
	name := runtime.FuncForPC(reflect.ValueOf(partition).Pointer()).Name()
	if name == os.Getenv(restartFuncEnv) {
		slices.Reverse(keys) // exposes answers that depend on the order in which keys arrive
		results := sample()
		slices.Reverse(results)
		lab.Check(os.WriteFile(os.Getenv(restartOutputEnv), results, 0o600))
		// Closures and method values can share a name, so after a mismatch a later call may be the one that is meant.
		if hex.EncodeToString(results) == os.Getenv(restartWantEnv) {
			os.Exit(0)
		}
	}
	err = topictest.TestPartitioner(traced)
	if err == nil {
		err = checkLargeTopics(traced)
	}
	if err == nil {
		err = checkWholeKey(traced)
	}
	if restarted := os.Getenv(restartFuncEnv) != ""; err != nil || restarted {
		return err
	}
	before := sample()
	after, err := sampleAfterRestart(name, before, restartArgs)
	if err != nil {
		return fmt.Errorf("running the partitioner in a second process: %w", err)
	}
	for i, key := range keys {
		if before[i] != after[i] {
			return fmt.Errorf("key %.40q goes to partition %d of %d, but to partition %d after a restart", key, before[i], partitions, after[i])
		}
	}
	return nil
}

// checkLargeTopics requires each of many partitions to get from a quarter to twice its share of keys that differ in only
// three letters. A sum of bytes fails, as does a hash of part of the key.
func checkLargeTopics(partition partitionFunc) error {
	const keys = 26 * 26 * 26
	for _, pattern := range []string{"%s", "airport/%s/departures"} {
		for _, n := range []int{16, 64, 100, 300} {
			load := make([]int, n)
			for i := range keys {
				key := fmt.Sprintf(pattern, []byte{'A' + byte(i/26/26), 'A' + byte(i/26%26), 'A' + byte(i%26)})
				p := partition([]byte(key), n)
				if p < 0 || p >= n {
					return fmt.Errorf("key %q goes to partition %d, outside 0 to %d", key, p, n-1)
				}
				load[p]++
			}
			if low, high := slices.Min(load), slices.Max(load); low < keys/n/4 || high > 2*keys/n {
				return fmt.Errorf("the %d keys from %q to %q are spread unevenly over %d partitions: one gets %d and another %d, where %d is fair",
					keys, fmt.Sprintf(pattern, "AAA"), fmt.Sprintf(pattern, "ZZZ"), n, low, high, keys/n)
			}
		}
	}
	return nil
}

// checkWholeKey requires a fair spread of keys that differ in only two bytes, wherever those are.
func checkWholeKey(partition partitionFunc) error {
	for _, size := range []int{8, 40, 300, 2000} {
		for _, at := range []int{size - 2, 0, size / 3} {
			if err := checkTwoBytes(partition, bytes.Repeat([]byte("x"), size), at, 'A'); err != nil {
				return err
			}
		}
	}
	return checkTwoBytes(partition, make([]byte, 8), 6, 0x80) // integers, which are not text
}

// checkTwoBytes gives key[at] and key[at+1] each of 26 values, from first on.
func checkTwoBytes(partition partitionFunc, key []byte, at int, first byte) error {
	const keys, n = 26 * 26, 7
	load := make([]int, n)
	for i := range keys {
		key[at] = first + byte(i/26)
		key[at+1] = first + byte(i%26)

		p := partition(slices.Clone(key), n)
		if p < 0 || p >= n {
			return fmt.Errorf("key %.40q (%d bytes) goes to partition %d, outside 0 to %d", key, len(key), p, n-1)
		}
		load[p]++
	}

	if slices.Min(load) < keys/n/4 || slices.Max(load) > 2*keys/n {
		return fmt.Errorf("%d keys of %d bytes, such as %.40q, differ only in bytes %d and %d.\n"+
			"They are spread unevenly over %d partitions: %v", keys, len(key), key, at, at+1, n, load)
	}
	return nil
}

// sampleAfterRestart runs this program again and returns the results that it reports for the named function.
func sampleAfterRestart(name string, want []byte, args []string) ([]byte, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "logbook-grade-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	ctx, cancel := fairtime.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	output := filepath.Join(dir, "partitions")
	cmd := exec.CommandContext(ctx, program, args...)
	// The child must not write to the notebook, and it exits without removing its temporary files.
	cmd.Env = append(os.Environ(), restartFuncEnv+"="+name, restartOutputEnv+"="+output, restartWantEnv+"="+hex.EncodeToString(want),
		"GONB_PIPE=", "TMPDIR="+dir)
	out, runErr := cmd.CombinedOutput()
	results, err := os.ReadFile(output)
	if err != nil {
		return nil, fmt.Errorf("it did not reach the grader: %w\n%s", cmp.Or(runErr, err), out)
	}
	return results, nil
}
