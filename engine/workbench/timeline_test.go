package workbench

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/internal/figure"
	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// A histogram that merges its buckets as data arrives has the same counts as one built with the final bucket width.
func TestHistogramMergesExactly(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for span := int64(1); span < 1<<43; span *= 3 {
		var h histogram
		var times []time.Time
		for i := range int64(300) {
			times = append(times, time.UnixMilli((random.Int64N(2*span)-span)*i/300).UTC())
			h.add(times[i])
		}
		unit, want := intervals[h.level], map[int64]int64{}
		for _, at := range times {
			i := unit.index(at)
			require.True(t, !at.Before(unit.start(i)) && at.Before(unit.start(i+1)))
			want[i]++
		}
		require.Equal(t, want, h.counts, unit.name)
		require.Less(t, unit.index(h.last)-unit.index(h.first), int64(maxBars))
	}
}

func TestTimelineTextHasEveryCount(t *testing.T) {
	c := figure.Bars{Values: []float64{80, 32, 0, 20: 38}}
	for i := range c.Values {
		c.Labels = append(c.Labels, fmt.Sprintf("12:%02d", i))
	}

	want := "█▄" + strings.Repeat(" ", 18) + "▄\n" +
		"from 12:00: 80 32" + strings.Repeat(" 0", 18) + "\n" +
		"from 12:20: 38"
	require.Equal(t, want, timelineText(c))
}

func TestViewsShowNoTimeForARecordWithoutOne(t *testing.T) {
	log, err := opener.Open(t.TempDir())
	require.NoError(t, err)
	defer log.Close()
	produceOrders(t, log, "orders")
	untimed := []record.Record{{Timestamp: time.UnixMilli(-1)}}
	_, err = log.Transport().Produce(t.Context(), stream.Partition{Topic: "orders"}, stream.AcksDefault, untimed)
	require.NoError(t, err)

	text := oneLine(t, "orders")
	timeline := text(renderTimeline(t.Context(), log, "orders", Query{}))
	require.Contains(t, timeline, "20 records from 2024-03-01")
	require.Contains(t, timeline, "the chart omits 1 record without a timestamp")

	q := Query{Columns: []string{"timestamp"}, Fields: map[string]string{"offset": "10"}}
	require.Regexp(t, `timestamp \| null$`, text(renderRecords(t.Context(), log, "orders", q)))
}
