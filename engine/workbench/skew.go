package workbench

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"logbook/engine/internal/clients/query"
)

// ShowSkew charts the number of committed records in each partition. It reads the whole topic, because offsets
// overstate the count after compaction and transactions.
func ShowSkew(ctx context.Context, log Log, topic string) error {
	return display(renderSkew(ctx, log, topic))
}

func renderSkew(ctx context.Context, log Log, topic string) (view, error) {
	s, err := startSearch(ctx, log, topic, Query{})
	if err != nil {
		return view{}, err
	}
	defer s.progress.clear()
	c := barChart{title: topic + ": records per partition", axis: "partition", values: make([]int64, len(s.scan.Spans))}
	var total int64
	err = s.scan.Each(ctx, func(r *query.Record) error {
		c.values[r.Partition]++
		total++
		return nil
	})
	if err != nil {
		return view{}, err
	}
	if total == 0 {
		return renderTables(table{caption: topic + ": 0 records"}).withNotes(s.scan.Notes(ctx)), nil
	}
	peak, mean := slices.Max(c.values), float64(total)/float64(len(c.values))
	c.subtitle = fmt.Sprintf("%s; partition %d has %.2f times the mean", formatCount(total, "record"), slices.Index(c.values, peak), float64(peak)/mean)
	var lines []string
	for id, n := range c.values {
		c.labels = append(c.labels, strconv.Itoa(id))
		lines = append(lines, fmt.Sprintf("%-3d %s %s", id, strings.Repeat("█", int(40*n/peak)), formatNumber(n)))
	}
	return c.render(strings.Join(lines, "\n")).withNotes(s.scan.Notes(ctx)), nil
}
