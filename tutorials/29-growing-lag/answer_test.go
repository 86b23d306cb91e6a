package lesson

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/tutorials/oncall"
)

func TestL29_OnlyPermanentFailuresAreSetAside(t *testing.T) {
	t.Parallel()
	require.NoError(t, oncall.GradeGrowingLag(dispatchAnswer))
}

func TestL29_TheSolutionOutlastsALongOutage(t *testing.T) {
	t.Parallel()
	sweepCarrier(t, dispatchAnswer, http.StatusServiceUnavailable)
}
