package web

import (
	"slices"

	"logbook/engine/internal/query"
)

// exported is a record as logbook consume prints it. The web UI joins these lines into a download.
type exported struct {
	JSONL     string `json:"jsonl" doc:"the whole record as a line of JSON Lines"`
	CSV       string `json:"csv" doc:"the whole record as a line of CSV"`
	CSVHeader string `json:"csv_header" doc:"the first line of a CSV file"`
}

// exportOf formats a decoded record. The CSV line also has a column for each condition's field. It
// returns nil for a record of more than limit bytes, unless limit is 0.
func exportOf(r *query.Record, conditions []query.Condition, limit int) *exported {
	if decoded := r.Decoded(); limit > 0 && (decoded.Size() > limit || len(r.Headers) > previewHeaders) {
		return nil
	}

	columns := append(query.RecordColumns(), query.NewColumn(query.ErrorColumn))
	jsonl := query.AppendJSONLine(nil, columns, r)

	for _, c := range conditions {
		if !slices.Contains(columns, c.Column) {
			columns = append(columns, c.Column)
		}
	}
	return &exported{
		JSONL:     string(jsonl),
		CSV:       string(query.AppendCSVRow(nil, columns, r)),
		CSVHeader: string(query.AppendCSVHeader(nil, columns)),
	}
}
