package datacompat_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/stream"
)

// Data written by release 1.4 opens without loss, accepts writes, and opens again.
func TestRelease14(t *testing.T) {
	t.Parallel()
	testRelease(t, "RELEASE-1.4", checkRelease14)
}

func checkRelease14(t *testing.T, name string, c *stream.Client) {
	checkRelease13(t, name, c)

	values := func(topic string) (all []string) {
		for _, r := range readTopic(t, c, topic) {
			all = append(all, string(r.Value))
		}
		return all
	}
	assert.Equal(t, numbered("c", 20), values("copied"), "batches numbered by copy")

	// A repair dropped the middle record of each partition. In the cluster, two replicas still
	// have them, and the killed broker was not repaired.
	mended := numbered("mended", 9)
	if name == "broker" || name == "embedded" {
		mended = slices.Delete(mended, 3, 6)
	}
	assert.ElementsMatch(t, mended, values("mended"), "a repaired topic")

	if name == "embedded" {
		assert.Equal(t, []string{"synced"}, values("torn"), "the records before a torn tail")
	} else {
		assert.NotEmpty(t, values("continued"), "a producer whose first sequence is above 0")
	}
}

func numbered(prefix string, n int) (values []string) {
	for i := range n {
		values = append(values, fmt.Sprint(prefix, i))
	}
	return values
}
