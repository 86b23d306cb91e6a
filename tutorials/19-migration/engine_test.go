package lesson

import (
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/foreign"
	"logbook/engine/lab"
)

func TestL19_AbortedRecordsAreNotImported(t *testing.T) {
	batches, imported := importTransactions()
	var stored []string
	for _, batch := range batches {
		if _, marker := batch.Marker(); !marker {
			stored = append(stored, lab.Texts(lab.Must(batch.Records()))...)
		}
	}
	require.Len(t, stored, 30, "control: without filtering, the aborted records are there")
	require.Equal(t, append(stored[:10], stored[20:]...), lab.Texts(imported))
}

func TestL19_AConsumerResumesAfterTheImport(t *testing.T) {
	require.Equal(t, "LAS to PHX", nextFlight(true))
	require.Equal(t, "DTW to LAS", nextFlight(false), "control: without its offset it starts over")
}

func importLog(log []byte) ([]string, error) {
	e, err := importDir(foreign.PyStream, pystream(log)+"/data", foreign.Options{})
	if err != nil {
		return nil, err
	}
	defer e.Close()
	return lab.Texts(readAll(e, "flights")), nil
}

func TestL19_ATruncatedLogIsRejected(t *testing.T) {
	log := format0(flights...)
	_, err := importLog(log[:len(log)-1])
	require.ErrorAs(t, err, new(*foreign.DamagedError))
	require.Len(t, lab.Must(importLog(log)), 4, "control: the complete log is imported")
}
