package workbench

import (
	"context"
	"fmt"
	"time"

	"logbook/engine/internal/clients/browse"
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
	t := table{
		caption: fmt.Sprintf("%s: lag %s%s, %s", group, qualifier, formatNumber(total), formatCount(int64(len(g.Members)), "member")),
		columns: []string{"partition", "committed", "end", "lag", "member"},
	}
	for _, o := range g.Offsets {
		lag := offsetCell(o.Lag, "unknown")
		lag.bar = float64(o.Lag) / float64(peak)
		t.rows = append(t.rows, []cell{
			textCell(o.Partition.String()), offsetCell(o.Offset, "none"), offsetCell(o.HighWatermark, "unknown"), lag, textCell(owners[o.Partition]),
		})
	}
	if len(owners) == 0 {
		t.dropColumn("member")
	}
	tables := []table{t}
	for _, end := range browse.Blocked(ctx, log.Transport(), g.Offsets) {
		tables = append(tables, table{caption: end.Explain(time.Now())})
	}
	return renderTables(tables...), nil
}

func offsetCell(n int64, ifNegative string) cell {
	if n < 0 {
		return cell{text: ifNegative, style: numberStyle + ";font-style:italic"}
	}
	return numberCell(n)
}
