package web

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/broker/coordinator"
)

// A scrape that omits consumer group metrics sets logbook_groups_incomplete and logs a warning. Repeated scrapes do
// not pile up requests behind a slow coordinator.
func TestIncompleteGroupMetrics(t *testing.T) {
	groups := func(n, offsets int) (out []coordinator.GroupDescription) {
		for i := range n {
			out = append(out, coordinator.GroupDescription{Name: fmt.Sprint("g", i), Offsets: make([]coordinator.GroupOffset, offsets)})
		}
		return out
	}
	for name, c := range map[string]struct {
		groups           []coordinator.GroupDescription
		all              int
		takes            time.Duration
		asked            int // expected number of requests to the coordinator during three Prometheus scrapes
		missing, offsets []int
		log              string
	}{
		"all":          {groups(3, 5), 3, 0, 3, []int{0, 0, 0}, []int{15, 15, 15}, ""},
		"many groups":  {groups(1000, 1), 1001, 0, 3, []int{1, 1, 1}, []int{1000, 1000, 1000}, "more than 1000 groups"},
		"many offsets": {groups(3, 120_000), 3, 0, 3, []int{1, 1, 1}, []int{240_000, 240_000, 240_000}, "more than 300000 committed offsets"},
		"slow":         {groups(3, 5), 3, 1500 * time.Millisecond, 2, []int{1, 0, 1}, []int{0, 15, 0}, "within a second"},
		"a disk hangs": {groups(3, 5), 3, time.Hour, 1, []int{1, 1, 1}, []int{0, 0, 0}, "within a second"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var asked atomic.Int64
				var log bytes.Buffer
				f := &groupMetrics{logger: slog.New(slog.NewTextHandler(&log, nil)), coordinated: func(_ int, done func([]coordinator.GroupDescription, int)) {
					asked.Add(1)
					time.Sleep(c.takes)
					done(c.groups, c.all)
				}}
				for scrape := range 3 {
					n := map[*prometheus.Desc]int{}
					f.collect(func(d *prometheus.Desc, _ prometheus.ValueType, v float64, _ ...string) {
						n[d]++
						if d == groupsIncomplete {
							assert.EqualValues(t, c.missing[scrape], v)
						}
					})
					assert.Equal(t, c.offsets[scrape], n[groupOffset])
					assert.Equal(t, 1, n[groupsIncomplete])
				}
				assert.EqualValues(t, c.asked, asked.Load())
				assert.Contains(t, log.String(), c.log)
				assert.LessOrEqual(t, strings.Count(log.String(), "WARN"), 2, "the warning is not repeated on every scrape")
				time.Sleep(2 * time.Hour)
			})
		})
	}
}
