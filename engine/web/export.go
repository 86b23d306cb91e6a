package web

import (
	"slices"

	"logbook/engine/internal/clients/query"
)

// exported is a record as logbook consume prints it.
type exported struct {
	JSONL     string `json:"jsonl" doc:"the whole record as a line of JSON Lines"`
	CSV       string `json:"csv" doc:"the whole record as a line of CSV"`
	CSVHeader string `json:"csv_header" doc:"the first line of a CSV file"`
}

// exportOf formats a decoded record. It returns nil for a record of more than limit bytes, unless
// limit is 0.
func exportOf(r *query.Record, conditions []query.Condition, limit int) *exported {
	if decoded := r.Decoded(); limit > 0 && (decoded.Size() > limit || len(r.Headers) > previewHeaders) {
		return nil
	}

	columns := csvColumns(conditions)
	return &exported{
		JSONL:     string(query.AppendJSONLine(nil, jsonColumns, r)),
		CSV:       string(query.AppendCSVRow(nil, columns, r)),
		CSVHeader: string(query.AppendCSVHeader(nil, columns)),
	}
}

var jsonColumns = append(query.RecordColumns(), query.NewColumn(query.ErrorColumn))

// csvColumns returns the columns of JSON Lines, and one for each condition's field.
func csvColumns(conditions []query.Condition) []query.Column {
	columns := slices.Clone(jsonColumns)
	for _, c := range conditions {
		if !slices.Contains(columns, c.Column) {
			columns = append(columns, c.Column)
		}
	}
	return columns
}
