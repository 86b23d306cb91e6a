package lab_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/lab"
	"logbook/engine/record"
)

func TestTearAcceptsARecordWithoutATimestamp(t *testing.T) {
	for _, format := range []record.Format{record.V0, record.V1, record.V2} {
		dir, opt := t.TempDir(), commitlog.Options{Format: format}
		log := lab.Must(commitlog.Open(dir, opt))
		lab.Must(log.Append(lab.Values("a", "b")...))
		require.NoError(t, log.Close())
		for _, n := range []int{-1, 1000} {
			func() {
				defer func() { assert.Regexp(t, "to tear it, choose 1 to", recover()) }()
				lab.Tear(dir, lab.Values("c")[0], n)
			}()
		}
		lab.Tear(dir, lab.Values("c")[0], 10)
		in := lab.Must(commitlog.Inspect(nil, dir))
		assert.EqualValues(t, 2, in.End)
		assert.EqualValues(t, in.Segments[0].Used+10, in.Segments[0].Bytes)
	}
}

func TestTearALongBatch(t *testing.T) {
	dir := t.TempDir()
	log := lab.Must(commitlog.Open(dir, commitlog.Options{}))
	for _, flight := range lab.Departures(0, 3) {
		lab.Must(log.Append(flight))
	}
	require.NoError(t, log.Close())
	lab.Tear(dir, lab.Departures(3, 4)[0], 50)
	in := lab.Must(commitlog.Inspect(nil, dir))
	assert.EqualValues(t, 3, in.End)
	assert.EqualValues(t, in.Segments[0].Used+50, in.Segments[0].Bytes)
}
