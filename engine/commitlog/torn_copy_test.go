package commitlog_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
)

func TestTornCopyIsKeptUntilRetentionPassesIt(t *testing.T) {
	retain := func(r commitlog.Retention) func(*clockedLog) error {
		return func(l *clockedLog) error {
			l.advance(time.Hour)
			_, err := l.Retain(r)
			return err
		}
	}
	trim := func(offset int64) func(*clockedLog) error {
		return func(l *clockedLog) error { return l.AdvanceLogStart(offset) }
	}

	for name, c := range map[string]struct {
		act  func(*clockedLog) error
		kept bool
	}{
		"no limit":           {retain(commitlog.Retention{}), true},
		"younger":            {retain(commitlog.Retention{Age: 2 * time.Hour}), true},
		"older":              {retain(commitlog.Retention{Age: time.Minute}), false},
		"younger as of then": {retain(commitlog.Retention{Age: time.Minute, AsOf: baseTime}), true},
		"size":               {retain(commitlog.Retention{Bytes: 1}), false},
		"trimmed up to it":   {trim(1), true},
		"trimmed past it":    {trim(2), false},
	} {
		for _, reopen := range []bool{false, true} {
			l := &clockedLog{t: t, now: baseTime}
			l.disk = withTail(t, batchOfSize(0, 300), batchOfSize(1, 300)[:100])
			l.opt = commitlog.Options{FS: l.disk, Now: func() time.Time { return l.now }}
			l.Log = open(t, "log", l.opt)
			l.addSegment(record.Record{Value: []byte("retried")})
			l.appendAged(0)
			if reopen {
				l.reopen(false)
			}

			in, err := commitlog.Inspect(l.disk, "log")
			require.NoError(t, err)
			require.Len(t, in.TornCopies, 1)
			assert.EqualValues(t, 1, in.TornCopies[0].Offset)
			file := "log/" + in.TornCopies[0].Name
			require.Contains(t, l.disk.Files("log"), file)

			require.NoError(t, c.act(l))
			assert.Equal(t, c.kept, slices.Contains(l.disk.Files("log"), file), name)
		}
	}
}
