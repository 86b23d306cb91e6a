package workbench

import (
	"context"
	"fmt"

	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/figure"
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
	defer s.progress.Clear()
	by := s.columns[0]
	counts, total, err := s.scan.Count(ctx, by)
	if err != nil {
		return view{}, err
	}
	t := figure.Table{
		Caption: fmt.Sprintf("%s: %s, %s of %s", topic, figure.Count(total, q.noun()), figure.Count(int64(len(counts)), "value"), by.Name),
		Columns: []string{by.Name, "records", "share"},
	}
	if len(counts) > q.Limit {
		counts, t.Caption = counts[:q.Limit], fmt.Sprintf("%s; top %d", t.Caption, q.Limit)
	}
	for _, c := range counts {
		value := figure.TextCell(c.Text)
		switch c.Kind {
		case query.Missing:
			value = figure.Cell{Text: "(missing)", Style: figure.AbsentStyle}
		case query.String:
			value = stringCell(c.Text)
		case query.Null:
			value.Style = figure.AbsentStyle
		}
		t.Rows = append(t.Rows, []figure.Cell{
			value,
			{Text: figure.Integer(c.Records), Style: figure.NumberStyle, Bar: float64(c.Records) / float64(counts[0].Records)},
			{Text: fmt.Sprintf("%.1f%%", 100*float64(c.Records)/float64(total)), Style: figure.NumberStyle},
		})
	}
	return renderTables(t).withNotes(s.scan.Notes(ctx)), nil
}
