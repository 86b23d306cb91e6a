package workbench

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"logbook/engine/internal/browse"
	"logbook/engine/internal/fileimport"
	"logbook/engine/record"
	"logbook/engine/stream"
)

const (
	defaultRows = 10
	maxRows     = 1000
	maxFields   = 100
)

// Query selects records. The zero value selects the first 10.
type Query struct {
	Limit      int                      // 0 means 10; at most 1,000
	Last       bool                     // take records from the end of the topic
	Partitions []int                    // empty means all
	Where      func(record.Record) bool // filter; nil accepts every record; may be called twice for the same record
}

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
	ranges, err := listRanges(ctx, log, topic, q.Partitions)
	if err != nil {
		return view{}, err
	}
	var rows []stream.Delivered
	for _, part := range ranges {
		more, err := selectRecords(ctx, log, part, q)
		if err != nil {
			return view{}, err
		}
		if rows = mergeByTime(rows, more); q.Last {
			rows = rows[max(0, len(rows)-q.Limit):]
		} else {
			rows = rows[:min(len(rows), q.Limit)]
		}
	}
	which, noun := "first ", "record"
	if len(rows) < q.Limit {
		which = ""
	} else if q.Last {
		which = "last "
	}
	if q.Where != nil || len(q.Partitions) > 0 {
		noun = "matching record"
	}
	return renderTables(tabulateRecords(topic+": "+which+formatCount(int64(len(rows)), noun), rows)), nil
}

func selectRecords(ctx context.Context, log Log, part browse.Range, q Query) (rows []stream.Delivered, err error) {
	if q.Last {
		if part, err = part.Last(ctx, log.Transport(), int64(q.Limit), q.Where); err != nil {
			return nil, err
		}
	}
	for r, err := range part.Records(ctx, log.Transport()) {
		if err != nil {
			return nil, err
		}
		if q.Where != nil && !q.Where(r) {
			continue
		}
		if rows = append(rows, stream.Delivered{Partition: part.Partition.ID, Record: r.Clone()}); len(rows) == q.Limit {
			break
		}
	}
	return rows, nil
}

// mergeByTime merges two record lists by timestamp, preserving the order within each list.
func mergeByTime(a, b []stream.Delivered) (merged []stream.Delivered) {
	for len(a) > 0 && len(b) > 0 {
		if b[0].Timestamp.Before(a[0].Timestamp) {
			merged, b = append(merged, b[0]), b[1:]
		} else {
			merged, a = append(merged, a[0]), a[1:]
		}
	}
	return slices.Concat(merged, a, b)
}

var recordColumns = []string{"partition", "offset", "timestamp", "key", "value", "headers"}

func tabulateRecords(caption string, records []stream.Delivered) table {
	var fields []string
	rows, used := make([]map[string]cell, len(records)), map[string]bool{}
	for i, r := range records {
		names, row := splitValue(r.Value)
		names = slices.DeleteFunc(names, func(name string) bool { return used[name] })
		if len(row) == 0 || len(fields)+len(names) > maxFields {
			names, row = nil, map[string]cell{"value": bytesCell(r.Value)}
		}
		row["partition"], row["offset"] = numberCell(r.Partition), numberCell(r.Offset)
		row["timestamp"], row["key"] = textCell(formatTime(r.Timestamp)), bytesCell(r.Key)
		if len(r.Headers) > 0 {
			row["headers"] = textCell(strings.Trim(fmt.Sprint(r.Headers), "[]"))
		}
		for name := range row {
			used[name] = true
		}
		fields, rows[i] = append(fields, names...), row
	}
	t := table{caption: caption, columns: slices.DeleteFunc(slices.Concat(recordColumns, fields), func(name string) bool { return !used[name] })}
	for _, row := range rows {
		cells := make([]cell, len(t.columns))
		for i, name := range t.columns {
			cells[i] = row[name]
		}
		t.rows = append(t.rows, cells)
	}
	return t
}

// splitValue returns a table cell for each field of a JSON object. It returns nil for any other value. It also returns
// nil for an object with duplicate field names, because a column can show only one value.
func splitValue(value []byte) (names []string, cells map[string]cell) {
	var compact bytes.Buffer
	if !utf8.Valid(value) || json.Compact(&compact, value) != nil {
		return nil, nil
	}
	cells = map[string]cell{}
	for field, raw := range fileimport.Fields(compact.Bytes()) {
		name := textCell(string(field)).text
		if slices.Contains(recordColumns, name) {
			name = "value." + name
		}
		if _, repeated := cells[name]; repeated {
			return nil, nil
		}
		c := textCell(string(fileimport.Text(raw)))
		if raw[0] == 'n' {
			c = bytesCell(nil)
		} else if raw[0] == '-' || '0' <= raw[0] && raw[0] <= '9' {
			c.style = numberStyle
		}
		names, cells[name] = append(names, name), c
	}
	return names, cells
}
