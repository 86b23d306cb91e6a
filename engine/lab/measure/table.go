package measure

import (
	"fmt"
	"hash/crc32"

	"logbook/engine/internal/figure"
	"logbook/engine/lab"
)

// A table of over maxTableRows rows shows only tableEndRows at each end.
const maxTableRows, tableEndRows = 100, 10

// ShowTable shows a slice of structs as a table of the given fields, or of all of them. The fields
// of an embedded struct count as the row's own, and those of another struct have names such as
// "Before.Lost".
//
// Durations have four significant digits, and fractions six. A slice of durations is shown as its
// median and maximum. Of over 100 rows, the table has the first and the last ten, and a checksum of
// all, so that a notebook's test notices a change in any row.
func ShowTable[T any](rows []T, fields ...string) { showTable(newTable(newDataset(rows), fields)) }

func showTable(t figure.Table) { lab.ShowHTML(t.HTML(), t.Text()) }

func newTable(d dataset, fields []string) figure.Table {
	columns := d.columns
	if len(fields) > 0 {
		columns = d.selectColumns(fields)
	}

	n := d.rows.Len()
	t := figure.Table{Caption: figure.Count(int64(n), "row")}
	var ellipses []figure.Cell
	for _, c := range columns {
		t.Columns = append(t.Columns, c.name)
		ellipses = append(ellipses, c.newCell("…"))
	}

	checksum := crc32.NewIEEE()
	for row := range n {
		cells := make([]figure.Cell, len(columns))
		for i, c := range columns {
			cells[i] = c.newCell(formatValue(d.value(row, c)))
			fmt.Fprintln(checksum, len(cells[i].Text), cells[i].Text)
		}

		switch {
		case n <= maxTableRows, row < tableEndRows, row >= n-tableEndRows:
			t.Rows = append(t.Rows, cells)
		case row == tableEndRows:
			t.Rows = append(t.Rows, ellipses)
		}
	}

	if n > maxTableRows {
		t.Caption += fmt.Sprintf("; the first and the last %d are shown (checksum of all: %08x)",
			tableEndRows, checksum.Sum32())
	}
	return t
}

func (c column) newCell(text string) figure.Cell {
	cell := figure.TextCell(text)
	if c.isQuantity() {
		cell.Style = figure.NumberStyle
	}
	return cell
}
