package lesson

import (
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/tutorials/grade"
	"logbook/tutorials/plug"
)

func TestAnswer(t *testing.T) {
	require.NoError(t, grade.Retention(expiredAnswer))
	for _, keep := range []int64{0, 40_000, 1 << 20} {
		require.True(t, plug.Retention(expiredAnswer, keep).OK())
	}
}
