package workbench

import (
	"fmt"
	"regexp"
	"strconv"

	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/figure"
)

// maxCellBytes is the number of bytes beyond which a binary value is truncated.
const maxCellBytes = 32

var (
	// misleadingString matches a string that would read as another string or another kind of cell.
	misleadingString = regexp.MustCompile(`^(null|\(missing\)|0x([0-9a-f]{2})+)$|^ | $`)

	jsonNumber = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$`)
)

// stringCell is like figure.TextCell, but quotes a string that would be misread.
func stringCell(s string) figure.Cell {
	if misleadingString.MatchString(s) {
		s = strconv.Quote(s)
	}
	return figure.TextCell(s)
}

// fieldCell is like valueCell for a field of a JSON value, where the string "1" is not the number 1.
func fieldCell(v query.Value) figure.Cell {
	if v.Kind == query.String && jsonNumber.Match(v.Data) {
		return figure.TextCell(strconv.Quote(v.String()))
	}
	return valueCell(v)
}

func numberCell[N int | int32 | int64](n N) figure.Cell {
	return figure.Cell{Text: strconv.FormatInt(int64(n), 10), Style: figure.NumberStyle}
}

func valueCell(v query.Value) figure.Cell {
	switch v.Kind {
	case query.Missing:
		return figure.Cell{}
	case query.Null:
		return figure.Cell{Text: "null", Style: figure.AbsentStyle}
	case query.String:
		return stringCell(v.String())
	case query.Binary:
		if len(v.Data) > maxCellBytes {
			return figure.Cell{Text: fmt.Sprintf("%#x%s", v.Data[:maxCellBytes], figure.DescribeWhole(v.Data)), Style: figure.HexStyle}
		}
		return figure.Cell{Text: v.String(), Style: figure.HexStyle}
	}
	c := figure.TextCell(v.String())
	if v.Kind == query.Number {
		c.Style = figure.NumberStyle
	}
	return c
}
