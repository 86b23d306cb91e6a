package workbench

import (
	"context"
	"fmt"
	"time"

	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/figure"
	"logbook/engine/stream"
)

// ShowLag shows a group's committed offset and lag in every partition of the topics that it reads. In a partition
// without a commit, the whole log counts as lag. It also names the open transactions that hold the group back.
func ShowLag(ctx context.Context, log Log, group string) error {
	return display(renderLag(ctx, log, group))
}

func renderLag(ctx context.Context, log Log, group string) (view, error) {
	g, err := browse.DescribeGroup(ctx, log.Transport(), group)
	if err != nil {
		return view{}, err
	}
	if len(g.Offsets) == 0 {
		return view{}, fmt.Errorf("group %q has no assigned partitions and no committed offsets; call Groups to list the existing groups", group)
	}
	owners := map[stream.Partition]string{}
	for id, assigned := range g.Members {
		for _, p := range assigned {
			owners[p] = id
		}
	}
	total, peak, qualifier := int64(0), int64(1), ""
	for _, o := range g.Offsets {
		total, peak = total+max(0, o.Lag), max(peak, o.Lag)
		if o.Lag < 0 {
			qualifier = "at least "
		}
	}
	t := figure.Table{
		Caption: fmt.Sprintf("%s: lag %s%s, %s", group, qualifier, figure.Integer(total), figure.Count(int64(len(g.Members)), "member")),
		Columns: []string{"partition", "committed", "end", "lag", "member"},
	}
	for _, o := range g.Offsets {
		lag := offsetCell(o.Lag, "unknown")
		lag.Bar = float64(o.Lag) / float64(peak)
		t.Rows = append(t.Rows, []figure.Cell{
			figure.TextCell(o.Partition.String()), offsetCell(o.Offset, "none"), offsetCell(o.HighWatermark, "unknown"), lag, figure.TextCell(owners[o.Partition]),
		})
	}
	if len(owners) == 0 {
		t.DropColumn("member")
	}
	tables := []figure.Table{t}
	for _, end := range browse.Blocked(ctx, log.Transport(), g.Offsets) {
		tables = append(tables, figure.Table{Caption: end.Explain(time.Now())})
	}
	return renderTables(tables...), nil
}

func offsetCell(n int64, ifNegative string) figure.Cell {
	if n < 0 {
		return figure.Cell{Text: ifNegative, Style: figure.NumberStyle + ";font-style:italic"}
	}
	return numberCell(n)
}
