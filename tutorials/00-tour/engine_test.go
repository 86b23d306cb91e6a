package lesson

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/client"
	"logbook/engine/lab"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
)

var ctx = context.Background()

var departures = []string{"DTW to LAS", "HNL to SFO", "LAS to OAK"}

// openFlights connects to a broker and opens the topic "flights", creating it if needed.
func openFlights(address string) *stream.TopicHandle {
	options := client.Options{Brokers: []string{address}, Patience: 5 * time.Second} // how long to retry
	conn := lab.Must(client.Dial(options))
	return lab.Must(conn.OpenTopic(ctx, "flights", 1, nil)) // one log, default settings
}

// produce appends the departures and returns the offsets that the broker assigned.
func produce(address string) (offsets []int64) {
	flights := openFlights(address)
	for _, text := range departures {
		stored := lab.Must(flights.Append(ctx, record.Record{Value: []byte(text)}))
		offsets = append(offsets, stored.Offset)
	}
	return offsets
}

// consume reads from an offset to the current end of the log.
func consume(address string, offset int64) (values []string) {
	for r, err := range openFlights(address).Records(ctx, 0, offset) { // 0 is the topic's only log
		lab.Check(err)
		values = append(values, string(r.Value))
	}
	return values
}

func TestL00_RecordsSurviveAKilledBroker(t *testing.T) {
	produce(lab.StartBroker("00-test"))
	defer lab.StopBroker("00-test")
	lab.KillBroker("00-test")
	require.Equal(t, departures, consume(lab.RestartBroker("00-test"), 0))

	require.Empty(t, consume(lab.StartBroker("00-test"), 0), "control: without its files")
}

func TestL00_ReadingRemovesNothing(t *testing.T) {
	address := lab.StartBroker("00-test")
	defer lab.StopBroker("00-test")
	produce(address)
	require.Equal(t, departures, consume(address, 0), "the first reader")
	require.Equal(t, departures, consume(address, 0), "the second reader")
}

// A broker process is built without the mutants of engine/internal/devtools/mutate. This test makes the same claim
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
