package workbench

import (
	"context"
	"fmt"

	"logbook/engine/internal/clients/query"
)

// ShowCounts counts the records that a query selects by the value of a column, such as "key" or "payment.status", and
// shows the q.Limit most frequent values. It ignores Last and Columns. It fails beyond 1,000,000 distinct values.
func ShowCounts(ctx context.Context, log Log, topic, column string, q Query) error {
	return display(renderCounts(ctx, log, topic, column, q))
}

func renderCounts(ctx context.Context, log Log, topic, column string, q Query) (_ view, err error) {
	if q.Limit, err = checkLimit(q.Limit); err != nil {
		return view{}, err
	}
	q.Columns = []string{column}
	s, err := startSearch(ctx, log, topic, q)
	if err != nil {
		return view{}, err
	}
	defer s.progress.clear()
	by := s.columns[0]
	counts, total, err := s.scan.Count(ctx, by)
	if err != nil {
		return view{}, err
	}
	t := table{
		caption: fmt.Sprintf("%s: %s, %s of %s", topic, formatCount(total, q.noun()), formatCount(int64(len(counts)), "value"), by.Name),
		columns: []string{by.Name, "records", "share"},
	}
	if len(counts) > q.Limit {
		counts, t.caption = counts[:q.Limit], fmt.Sprintf("%s; top %d", t.caption, q.Limit)
	}
	for _, c := range counts {
		value := textCell(c.Text)
		switch c.Kind {
		case query.Missing:
			value = cell{text: "(missing)", style: absentStyle}
		case query.String:
			value = stringCell(c.Text)
		case query.Null:
			value.style = absentStyle
		}
		t.rows = append(t.rows, []cell{
			value,
			{text: formatNumber(c.Records), style: numberStyle, bar: float64(c.Records) / float64(counts[0].Records)},
			{text: fmt.Sprintf("%.1f%%", 100*float64(c.Records)/float64(total)), style: numberStyle},
		})
	}
	return renderTables(t).withNotes(s.scan.Notes(ctx)), nil
}
