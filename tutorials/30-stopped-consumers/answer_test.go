package lesson

import (
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/tutorials/oncall"
)

func TestL30_NoRunLeavesATransactionOpen(t *testing.T) {
	require.NoError(t, oncall.GradePayroll(payrollAnswer, balances))
	checkAllOrNothing(t, payrollAnswer)
	checkInterruptedRun(t, payrollAnswer)
}
