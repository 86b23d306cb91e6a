package lesson

import (
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/tutorials/oncall"
)

func TestL27_NothingIsReportedDoneBeforeItIs(t *testing.T) {
	t.Parallel()
	require.NoError(t, oncall.GradeVanishedOrders(storefrontAnswer, shippingAnswer))
	require.ErrorContains(t, oncall.GradeVanishedOrders(storefrontAnswer, shipping),
		"o-2004 is in the topic, but was never shipped",
		"control: a flush does not protect the consumer")
}

func TestL27_TheSolutionPassesTheRegressionTests(t *testing.T) {
	t.Parallel()
	checkConfirmedIsStored(t, storefrontAnswer)
	checkEveryOrderIsShipped(t, shippingAnswer)
}
