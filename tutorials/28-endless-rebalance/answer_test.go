package lesson

import (
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/tutorials/oncall"
)

func TestL28_ABoundedBatchLetsTheGroupRebalance(t *testing.T) {
	t.Parallel()
	require.NoError(t, oncall.GradeEndlessRebalance(invoicerAnswer))
}

func TestL28_TheSolutionPassesTheRegressionTest(t *testing.T) {
	t.Parallel()
	checkRebalanceIsPrompt(t, invoicerAnswer)
}
