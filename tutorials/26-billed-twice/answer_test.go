package lesson

import (
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/tutorials/oncall"
)

func TestL26_RepeatsAreHarmlessWithIdempotence(t *testing.T) {
	require.NoError(t, oncall.GradeBilledTwice(checkoutAnswer, billingAnswer))
	require.ErrorContains(t, oncall.GradeBilledTwice(checkoutAnswer, billing), "o-1006 was charged 2 times",
		"control: an idempotent producer does not protect the consumer")
	checkStoredOnce(t, checkoutAnswer)
	checkChargedOnce(t, billingAnswer)
}
