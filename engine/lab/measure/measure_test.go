package measure_test

import (
	"encoding/xml"
	"errors"
	"hash/crc32"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/lab/measure"
	"logbook/engine/record"
)

func wellFormed(t *testing.T, svg string) {
	t.Helper()
	d := xml.NewDecoder(strings.NewReader(svg))
	for {
		if _, err := d.Token(); errors.Is(err, io.EOF) {
			return
		} else {
			require.NoError(t, err)
		}
	}
}

func TestTimedCountsWritesAndSyncs(t *testing.T) {
	fs := measure.NewTimed()
	log, err := commitlog.Open(filepath.Join(t.TempDir(), "log"), commitlog.Options{FS: fs})
	require.NoError(t, err)
	fs.Spent()
	for range 10 {
		_, err := log.Append(record.Record{Value: []byte("x")})
		require.NoError(t, err)
	}
	s := fs.Spent()
	assert.Equal(t, []int64{20, 10}, []int64{s.Writes, s.Syncs}, "each append writes the batch and the sync mark, and fsyncs once")
	assert.Positive(t, s.Sync)
	assert.Zero(t, fs.Spent())
	require.NoError(t, log.Close())
}

func TestScheduleIncludesQueueingDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one := make(chan struct{}, 1) // models a server that handles one call at a time
		times := measure.Schedule(100, time.Second, func() {
			one <- struct{}{}
			time.Sleep(20 * time.Millisecond) // each call takes twice the interval between calls, so a queue builds up
			<-one
		})
		require.Len(t, times, 100)
		assert.Equal(t, 20*time.Millisecond, times.At(0))
		assert.Equal(t, 510*time.Millisecond, times.At(0.5), "the 50th of 100")
		assert.Equal(t, 1010*time.Millisecond, times.At(1))
		perSecond, times := measure.Loop(4, time.Second, func(int) { time.Sleep(10 * time.Millisecond) })
		assert.InDelta(t, 400, perSecond, 1)
		assert.Equal(t, 10*time.Millisecond, times.At(0.99), "a closed loop sees no queueing delay")
	})
}

func TestQuantileOfUnsortedTimes(t *testing.T) {
	times := measure.Times{3, 9, 1}
	assert.Equal(t, measure.Times{1, 3, 9}, measure.Times{times.At(0), times.At(0.5), times.At(0.99)})
	assert.Equal(t, measure.Times{3, 9, 1}, times)
}

func TestChart(t *testing.T) {
	c := measure.Chart{Title: "a <title>", X: "writers", Y: "appends", LogX: true, LogY: true, Lines: []measure.Line{
		{Name: "one", Points: []measure.Point{{1, 10}, {10, 12_000}}}, {Name: "two", Points: []measure.Point{{1, 10}, {10, 11_900}}}, {Name: "none"},
	}}
	wellFormed(t, c.SVG())
	assert.Equal(t, "a <title>: appends (log scale) by writers (log scale)\none: 10 at 1, 12k at 10,\ntwo: 10 at 1, 11.9k at 10,\nnone:", c.Text())
	wellFormed(t, measure.Chart{}.SVG())
}

func TestFlame(t *testing.T) {
	sum, data := uint32(0), make([]byte, 1<<20)
	f, err := measure.Profile(func() {
		for range 300 { // a stall shortens only one of these steps
			for began := time.Now(); time.Since(began) < time.Millisecond; {
				sum = crc32.Update(sum, crc32.IEEETable, data)
			}
		}
	})
	require.NoError(t, err)
	wellFormed(t, f.SVG())
	assert.Contains(t, f.Text(), "crc32")
}
