package datacompat_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/stream"
)

// Data written by release 1.3 opens without loss, accepts writes, and opens again.
func TestRelease13(t *testing.T) {
	t.Parallel()
	testRelease(t, "RELEASE-1.3", checkRelease13)
}

func checkRelease13(t *testing.T, name string, c *stream.Client) {
	if name != "cluster" {
		packed := readTopic(t, c, "packed")
		require.Len(t, packed, 50)
		for i, r := range packed {
			assert.Equal(t, strings.Repeat(fmt.Sprint("packed", i), 10), string(r.Value), "zstd batches")
		}
	}
	if name == "embedded" {
		return
	}

	var native []string
	for i := range 20 {
		native = append(native, fmt.Sprintf("0/%d python%d", i, i))
	}
	for i := range 5 {
		native = append(native, fmt.Sprintf("0/%d command%d", 20+i, i))
	}
	assert.Equal(t, native, withoutKeys(readTopic(t, c, "native")), "idempotent batches of the native clients")

	table := map[string]string{}
	for _, r := range readTopic(t, c, "settings") {
		table[string(r.Key)] = fmt.Sprintf("%d %s", r.Offset, r.Value)
	}
	assert.Equal(t, map[string]string{"k0": "38 v38", "k1": "39 v39"}, table, "a compacted topic with 40 producers")

	undated := readTopic(t, c, "undated")
	require.Len(t, undated, 20)
	for _, r := range undated {
		assert.EqualValues(t, -1, r.Timestamp.UnixMilli(), "records without a timestamp")
	}
}
