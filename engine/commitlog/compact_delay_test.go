package commitlog_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

const largeLogKeys = 400

var largeValue = strings.Repeat("v", 4000)

// openLarge returns a compacted log of 1.6 MB, in which key i is at offset i.
func openLarge(t *testing.T) *clockedLog {
	l := openClocked(t, commitlog.Options{})
	l.SetMergeSpan(0)
	var records []record.Record
	for i := range largeLogKeys {
		records = append(records, keyed(fmt.Sprint(i), largeValue))
	}
	l.addSegment(records...)
	l.compact()
	return l
}

func TestWhatEndsTheDelayOfACompaction(t *testing.T) {
	for name, end := range map[string]func(*clockedLog){
		"a tombstone": func(l *clockedLog) { l.addSegment(record.Record{Key: []byte("9")}) },
		"a transaction marker": func(l *clockedLog) {
			appendTransactional(l.t, l.Log, 1, keyed("9", "aborted"))
			appendMarker(l.t, l.Log, 1, false)
			l.roll()
		},
		"an eighth of the log": func(l *clockedLog) {
			l.addSegment(keyed("new", strings.Repeat(largeValue, largeLogKeys/6)))
		},
		"the retention of tombstones": func(l *clockedLog) { l.advance(time.Minute) },
		"a clock that is set back":    func(l *clockedLog) { l.advance(-2 * time.Hour) },
		"eager compaction":            func(l *clockedLog) { l.SetEagerCompaction(true) },
		"a restart":                   func(l *clockedLog) { l.reopen(false) },
		"a trim":                      func(l *clockedLog) { require.NoError(l.t, l.AdvanceLogStart(1)) },
		"a tombstone in place of a truncated record": func(l *clockedLog) {
			_, err := l.Truncate(l.EndOffset() - 1)
			require.NoError(l.t, err)
			l.addSegment(record.Record{Key: []byte("9")})
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := openLarge(t)
			l.addSegment(keyed("5", "new"))
			require.Zero(t, l.compact().Removed)
			l.advance(59 * time.Minute)
			l.addSegment(keyed("6", "new"))
			require.Zero(t, l.compact().Removed)

			end(l)
			l.compact()
			assert.NotContains(t, readValues(t, l.Log), int64(5))
		})
	}
}

func TestWaitingSegmentsAreMergedRarely(t *testing.T) {
	l := openLarge(t)
	merges := 0
	for range 40 {
		l.addSegment(keyed("5", "new"))
		if l.compact().Merged > 0 {
			merges++
		}
		require.LessOrEqual(t, len(segmentFiles(l.disk)), 18)
	}
	assert.Equal(t, 2, merges)
}

func TestExpiredTombstoneDoesNotWait(t *testing.T) {
	l := openLarge(t)
	l.addSegment(record.Record{Key: []byte("5")})
	l.compact()

	l.advance(30 * time.Minute)
	l.SetEagerCompaction(true)
	l.addSegment(keyed("6", "new"))
	require.Equal(t, 1, l.compact().Removed)
	l.SetEagerCompaction(false)

	l.advance(30 * time.Minute)
	l.addSegment(keyed("7", "new"))
	l.compact()
	assert.NotContains(t, readValues(t, l.Log), int64(largeLogKeys))
}

// The oracle is a map of the latest values, and a count of the bytes that replace the large segment.
func TestCompactionWritesInProportionToTheUpdates(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	l := openLarge(t)
	want := map[string]string{}
	for i := range largeLogKeys {
		want[fmt.Sprint(i)] = largeValue
	}

	var updated, rewritten int64
	l.disk.After = func(op vfs.Op) {
		if op.Kind == vfs.OpWrite && op.Name == segmentFile(0)+vfs.TempSuffix {
			rewritten += int64(op.Size)
		}
	}
	for round := range 40 {
		var records []record.Record
		for range 1 + rng.IntN(8) {
			key, value := fmt.Sprint(rng.IntN(largeLogKeys)), fmt.Sprint(round, largeValue)
			records, want[key] = append(records, keyed(key, value)), value
			updated += int64(len(value))
		}
		l.addSegment(records...)
		l.compact()

		got, stored := map[string]string{}, 0
		for r, err := range l.Records(0) {
			require.NoError(t, err)
			got[string(r.Key)] = string(r.Value)
			stored++
		}
		require.Equal(t, want, got)
		require.LessOrEqual(t, stored, largeLogKeys*8/7)
	}
	assert.Positive(t, rewritten)
	assert.Less(t, rewritten, 8*updated)
}
