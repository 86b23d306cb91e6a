package lesson

import (
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/lab"
	"logbook/engine/vfs"
)

// The lesson kills a broker process, which is built without the mutants of engine/mutate. This test makes the same claim
// about an engine in the test's own process.
func TestL00_RecordsSurviveAKilledEngine(t *testing.T) {
	disk := vfs.NewMem()
	killed := lab.Must(engine.Open("data", engine.Options{FS: disk}))
	defer killed.Close()
	lab.Must(lab.Must(killed.CreateTopic(ctx, "flights", 1, nil)).AppendTo(ctx, 0, lab.Values(departures...)...))

	restarted, err := engine.Open("data", engine.Options{FS: disk.Kill()})
	require.NoError(t, err)
	defer restarted.Close()
	flights, err := restarted.Topic(ctx, "flights")
	require.NoError(t, err)
	var values []string
	for r, err := range flights.Records(ctx, 0, 0) {
		require.NoError(t, err)
		values = append(values, string(r.Value))
	}
	require.Equal(t, departures, values)
}
