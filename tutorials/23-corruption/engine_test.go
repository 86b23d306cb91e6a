package lesson

import (
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/consumer"
	"logbook/engine/foreign"
)

func TestL23_CorruptTopicMetadataIsReportedNotRewritten(t *testing.T) {
	unchanged, err := openTopic(2)
	require.ErrorAs(t, err, new(*foreign.LayoutError))
	require.True(t, unchanged)
	unchanged, err = openCluster()
	require.ErrorContains(t, err, "cluster.meta")
	require.True(t, unchanged)
	_, err = openTopic(3)
	require.NoError(t, err, "control: the right count")
}

func TestL23_CorruptStateIsNotGuessed(t *testing.T) {
	require.ErrorAs(t, reopen(1), new(*commitlog.CorruptionError))
	require.NoError(t, reopen(0), "control: intact metadata")
	require.ErrorAs(t, commitOver(`{"version":1,"offset":"123"}`), new(*consumer.OffsetCorruptionError))
	require.NoError(t, commitOver(`{"version":1,"offset":123}`), "control: an intact file")
}
