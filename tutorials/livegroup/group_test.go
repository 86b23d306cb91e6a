package livegroup

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"logbook/engine/stream"
)

func TestLagIncludesThePartitionsOfAMemberThatHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := Start(4)
		defer g.Close()
		a := g.Join("a", stream.MemberOptions{})
		b := g.Join("b", stream.MemberOptions{})
		g.Produce(1)
		require.EqualValues(t, 2, g.Lag(b))

		require.NoError(t, a.Close())
		require.EqualValues(t, 4, g.Lag(b))
	})
}
