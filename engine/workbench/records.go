package workbench

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/figure"
)

const (
	defaultRows = 10
	maxRows     = 1000
	maxFields   = 100
	fieldDepth  = 8 // how many levels of nested objects become columns
)

// ShowRecords shows committed records as a table. The fields of JSON objects become columns, and binary data is shown
// in hex. Partitions are merged by timestamp, and each stays in offset order.
func ShowRecords(ctx context.Context, log Log, topic string, q Query) error {
	return display(renderRecords(ctx, log, topic, q))
}

func checkLimit(limit int) (int, error) {
	if limit < 0 || limit > maxRows {
		return 0, fmt.Errorf("the row limit is %d; it must be from 1 to %d rows", limit, maxRows)
	}
	return cmp.Or(limit, defaultRows), nil
}

func renderRecords(ctx context.Context, log Log, topic string, q Query) (_ view, err error) {
	if q.Limit, err = checkLimit(q.Limit); err != nil {
		return view{}, err
	}
	s, err := startSearch(ctx, log, topic, q)
	if err != nil {
		return view{}, err
	}
	defer s.progress.Clear()
	var rows []*query.Record
	for r, err := range s.rows(ctx, q.Limit, q.Last) {
		if err != nil {
			return view{}, err
		}
		if s.columns == nil {
			s.scan.Matcher.CountUnsplit(r, fieldDepth)
		}
		rows = append(rows, r)
	}
	which := "first "
	if len(rows) < q.Limit {
		which = ""
	} else if q.Last {
		which = "last "
	}
	caption := topic + ": " + which + figure.Count(int64(len(rows)), q.noun())
	return renderTables(tabulateRecords(caption, rows, s.columns)).withNotes(s.scan.Notes(ctx)), nil
}

// tabulateRecords makes a table of the given columns, or by default of those that the records have.
func tabulateRecords(caption string, records []*query.Record, columns []query.Column) figure.Table {
	var fields fieldSet
	rows, used := make([]map[string]figure.Cell, len(records)), map[string]bool{}
	for i, r := range records {
		row := map[string]figure.Cell{}
		for _, c := range columns {
			row[c.Name] = columnCell(c, r)
		}
		var extra []string
		if columns == nil {
			extra = []string{"partition", "offset", "timestamp", "key", "headers"}
			for _, f := range fields.add(r, maxFields) {
				row[f.Name] = fieldCell(f.Value)
			}
		}
		if len(row) == 0 || r.Problem() != nil {
			extra = append(extra, "value", query.ErrorColumn)
		}
		for _, name := range extra {
			if c := columnCell(query.NewColumn(name), r); c != (figure.Cell{}) {
				row[name], used[name] = c, true
			}
		}
		rows[i] = row
	}
	var names []string
	for _, c := range columns {
		names = append(names, c.Name)
	}
	for _, name := range fields.columns() {
		if (used[name] || fields.has[name]) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	t := figure.Table{Caption: caption}
	for _, name := range names {
		t.Columns = append(t.Columns, figure.TextCell(name).Text)
	}
	for _, row := range rows {
		cells := make([]figure.Cell, len(names))
		for i, name := range names {
			cells[i] = row[name]
		}
		t.Rows = append(t.Rows, cells)
	}
	return t
}

func columnCell(c query.Column, r *query.Record) figure.Cell {
	switch {
	case c.Name == "timestamp" && r.HasTimestamp():
		return figure.TextCell(formatTime(r.Timestamp))
	case c.Name == "headers" && len(r.Headers) > 0:
		return figure.TextCell(strings.Trim(fmt.Sprint(r.Headers), "[]"))
	case c.Name == "key" || c.Name == "value" || strings.HasPrefix(c.Name, "headers."):
		return valueCell(c.Value(r))
	}
	return fieldCell(c.Value(r))
}

// fieldSet collects the names of the fields in JSON values, in order of appearance.
type fieldSet struct {
	names []string
	has   map[string]bool
}

// add returns a record's fields and adds their names. If the set would exceed the limit, it leaves nested objects whole.
// It returns nil if even that is too many, or if the value has no fields.
func (s *fieldSet) add(r *query.Record, limit int) []query.Field {
	if s.has == nil {
		s.has = map[string]bool{}
	}
	for _, depth := range []int{fieldDepth, 1} {
		fields := r.Fields(depth)
		var added []string
		for _, f := range fields {
			if !s.has[f.Name] {
				added = append(added, f.Name)
			}
		}
		if len(fields) == 0 || len(s.names)+len(added) > limit {
			continue
		}
		for _, name := range added {
			s.names, s.has[name] = append(s.names, name), true
		}
		return fields
	}
	return nil
}

// columns returns the names of all default columns, in order.
func (s *fieldSet) columns() []string {
	return slices.Concat([]string{"partition", "offset", "timestamp", "key", "value"}, s.names, []string{"headers", query.ErrorColumn})
}
