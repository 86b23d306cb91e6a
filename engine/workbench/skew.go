package workbench

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"logbook/engine/record"
)

// ShowSkew charts the number of committed records in each partition. It reads the whole topic, because offsets
// overstate the count after compaction and transactions.
func ShowSkew(ctx context.Context, log Log, topic string) error {
	return display(renderSkew(ctx, log, topic))
}

func renderSkew(ctx context.Context, log Log, topic string) (view, error) {
	ranges, err := listRanges(ctx, log, topic, nil)
	if err != nil {
		return view{}, err
	}
	c := barChart{title: topic + ": records per partition", axis: "partition", values: make([]int64, len(ranges))}
	var total int64
	err = scanRanges(ctx, log, ranges, func(partition int, _ record.Record) {
		c.values[partition]++
		total++
	})
	if err != nil || total == 0 {
		return renderTables(table{caption: topic + ": 0 records"}), err
	}
	peak, mean := slices.Max(c.values), float64(total)/float64(len(ranges))
	c.subtitle = fmt.Sprintf("%s; partition %d has %.2f times the mean", formatCount(total, "record"), slices.Index(c.values, peak), float64(peak)/mean)
	var lines []string
	for id, n := range c.values {
		c.labels = append(c.labels, strconv.Itoa(id))
		lines = append(lines, fmt.Sprintf("%-3d %s %s", id, strings.Repeat("█", int(40*n/peak)), formatNumber(n)))
	}
	return c.render(strings.Join(lines, "\n")), nil
}
