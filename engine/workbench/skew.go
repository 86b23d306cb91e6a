package workbench

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/figure"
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
	defer s.progress.Clear()
	counts := make([]int64, len(s.scan.Spans))
	var total int64
	err = s.scan.Each(ctx, func(r *query.Record) error {
		counts[r.Partition]++
		total++
		return nil
	})
	if err != nil {
		return view{}, err
	}
	if total == 0 {
		return renderTables(figure.Table{Caption: topic + ": 0 records"}).withNotes(s.scan.Notes(ctx)), nil
	}
	peak, mean := slices.Max(counts), float64(total)/float64(len(counts))
	c := figure.Bars{Title: topic + ": records per partition", LabelAxis: "partition"}
	c.Subtitle = fmt.Sprintf("%s; partition %d has %.2f times the mean",
		figure.Count(total, "record"), slices.Index(counts, peak), float64(peak)/mean)
	var lines []string
	for id, n := range counts {
		c.Labels, c.Values = append(c.Labels, strconv.Itoa(id)), append(c.Values, float64(n))
		lines = append(lines, fmt.Sprintf("%-3d %s %s", id, strings.Repeat("█", int(40*n/peak)), figure.Integer(n)))
	}
	return renderBars(c, strings.Join(lines, "\n")).withNotes(s.scan.Notes(ctx)), nil
}
