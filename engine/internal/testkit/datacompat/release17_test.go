package datacompat_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/server"
)

// Six segments of gates were compacted and merged into one. A write to flights was torn at offset 1.
// Package takeover opens the archive's Kafka directory.
func TestRelease17MergedSegmentAndTornCopy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := unpack(t, "RELEASE-1.7")

		w, c := g.serve(t, "single", 1, func(*server.Config) {})
		assert.Equal(t, []string{"0/2 gate-2", "0/3 gate-3", "0/4 gate-4", "0/5 gate-5"},
			withoutKeys(readTopic(t, c.Stream(), "gates")))
		assert.Equal(t, []string{"0/0 flight-0", "0/1 flight-1"}, withoutKeys(readTopic(t, c.Stream(), "flights")))
		offset, _, err := c.Stream().Committed(t.Context(), "board", "flights", 0)
		require.NoError(t, err)
		assert.EqualValues(t, 1, offset)

		require.NoError(t, w.Server(1).Service().Maintain())
		in, err := commitlog.Inspect(nil, g.path("single/broker-1/topics/flights/partition-000000"))
		require.NoError(t, err)
		require.Len(t, in.TornCopies, 1, "the topic has no retention")
		assert.EqualValues(t, 1, in.TornCopies[0].Offset)
	})
}
