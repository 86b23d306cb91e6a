package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
)

// A shrink keeps every record, although the replica that stays is damaged.
func TestShrinkKeepsEveryRecord(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it waits for clusters")
	t.Parallel()

	for _, role := range []string{"follower", "leader"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			s := newExampleSession(t)
			s.runDirective("production-cluster")
			s.mustRun("logbook topic create orders --set segment.bytes=4000")
			s.mustRun(`for n in 0 1 2 3; do seq -f "order-$n-%050g" 100 | logbook produce orders; done`)
			written := s.output("logbook consume orders")

			const allInSync = `(\d +\w+ +true +400 +0 *\n){3}`
			s.awaitMatch("logbook status orders", allInSync)
			status := s.output("logbook status orders")
			kept := regexp.MustCompile(`(?m)^(\d) +` + role).FindStringSubmatch(status)[1]
			dir := fmt.Sprintf("machine-%s/topics/orders/partition-000000", kept)
			damageFirstOrder(t, filepath.Join(s.dir, dir, "00000000000000000000.log"))

			s.mustRun("logbook topic move orders 0 --to " + kept)
			require.Eventually(t, func() bool {
				copies, _ := filepath.Glob(filepath.Join(s.dir, "machine-?/topics/orders/*/log.meta"))
				return len(copies) == 1
			}, exampleTimeout, examplePoll, "the other replicas are deleted")

			read, err := s.run("logbook consume orders")
			require.Equal(t, 400, strings.Count(read, "order-"), "%v", err)
			assert.Equal(t, written, read)
		})
	}
}

// damageFirstOrder overwrites one byte of a record in place, as a failing disk would.
func damageFirstOrder(t *testing.T, segment string) {
	data, err := os.ReadFile(segment)
	require.NoError(t, err)
	at := strings.Index(string(data), "order-")
	require.Positive(t, at)

	f, err := os.OpenFile(segment, os.O_WRONLY, 0)
	require.NoError(t, err)
	defer f.Close()

	_, err = f.WriteAt([]byte("!"), int64(at))
	require.NoError(t, err)
}
