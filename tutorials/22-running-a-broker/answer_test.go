package lesson

import (
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/tutorials/grade"
)

func TestAnswer(t *testing.T) {
	require.NoError(t, grade.SafeToStop(safeToStopAnswer))
	for broker := 1; broker <= 5; broker++ {
		before, err := stopAndWrite(broker)
		require.Equal(t, safeToStopAnswer(broker, before), err == nil, "broker %d: %v", broker, err)
	}
}
