package datacompat_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/server"
)

// Broker 3 has stored that its disk is an old copy, with three of the six records.
func TestStoredOldCopyAlarm(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := unpack(t, "OLD-COPY")
		for range 2 {
			w, c := g.serve(t, "cluster", 3, func(*server.Config) {})
			time.Sleep(10 * time.Second) // virtual time, for the elections

			assert.Regexp(t, "broker 1 saw .* entry 14 .* its disk is an old copy",
				w.Server(3).Service().QuorumProblem())
			assert.False(t, w.Server(1).Service().Image().Usable(3))

			var values []string
			for _, r := range readTopic(t, c.Stream(), "flights") {
				values = append(values, string(r.Value))
			}
			assert.Equal(t, numbered("flight", 6), values)
			require.NoError(t, w.Close())
		}
	})
}
