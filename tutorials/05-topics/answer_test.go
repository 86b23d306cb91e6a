package lesson

import (
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/tutorials/grade"
	"logbook/tutorials/plug/streamplug"
)

func TestAnswer(t *testing.T) {
	require.NoError(t, grade.Partitioner(partitionForAnswer, "-test.run=^TestAnswer$"))
	require.True(t, streamplug.Partitioner(partitionForAnswer, 6).OK())
}
