package web

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestHistory(t *testing.T) {
	var h history
	at := time.Unix(100, 0)
	topic, size, late := seriesKey{recordSeries, "flights"}, seriesKey{byteSeries, "flights"}, seriesKey{lagSeries, "late"}
	for i, sample := range []map[seriesKey]int64{
		{topic: 10, size: 1000}, {topic: 30, size: 3000, late: 5}, {late: 7}, {topic: 5, size: 400}, {topic: 25, size: 500, late: 0},
	} {
		h.add(at.Add(time.Duration(i)*10*time.Second), sample)
	}
	assert.Equal(t, curve{Times: []int64{100_000, 110_000, 120_000, 130_000, 140_000}, Values: []float64{-1, 5, 7, -1, 0}}, h.lag("late"))
	assert.Equal(t, []float64{2, -1, -1, 2}, h.rate(recordSeries, "flights").Values, "the rate is unknown around a missing sample")
	assert.Equal(t, []float64{2, -1, -1, 2}, h.rate(recordSeries, "flights", "gone").Values)
	assert.Equal(t, []float64{200, -1, -1, 10}, h.rate(byteSeries, "flights").Values, "bytes a second")
	assert.Empty(t, h.lag("never").Values)
	for i := range maxSamples { // old samples and stale series are evicted
		h.add(at.Add(time.Duration(i+5)*10*time.Second), map[seriesKey]int64{topic: int64(i)})
	}
	assert.Len(t, h.rate(recordSeries, "flights").Times, maxSamples-1)
	assert.NotContains(t, h.series, late)
}
