package measure

import (
	"fmt"
	"strconv"
	"strings"

	"logbook/engine/internal/figure"
	"logbook/engine/internal/label"
	"logbook/engine/lab"
)

const (
	maxBars  = 100
	maxLabel = 80 // characters in the label of a bar or a line
)

// ShowBars draws a bar for each row, of which there may be 100. Its length is the field value, and
// its label is the fields in by:
//
//	measure.ShowBars(rows, "Lost", "Acks", "MinISR")
//
// A NaN is written out, without a bar.
func ShowBars[T any](rows []T, value string, by ...string) {
	bars := newBars(newDataset(rows), value, by)
	if len(rows) == 0 {
		showNoData(bars.Title)
		return
	}
	lab.ShowSVG(bars.Horizontal(), barsText(bars))
}

func newBars(d dataset, value string, by []string) figure.Bars {
	if n := d.rows.Len(); n > maxBars {
		panic(fmt.Sprintf("measure: cannot draw a bar for each of %s; "+
			"pass at most %d, or use ShowLines or ShowDistribution", figure.Count(int64(n), "row"), maxBars))
	}

	lengths := d.axis(value)
	bars := figure.Bars{Title: composeTitle(value, by), ValueAxis: lengths.title, Values: lengths.values}
	for row, name := range d.nameRows(by) {
		text := "row " + strconv.Itoa(row)
		if len(by) > 0 {
			text = label.Shorten(figure.EscapeControls(name.label), maxLabel)
		}
		bars.Labels = append(bars.Labels, text)
	}
	return bars
}

func barsText(bars figure.Bars) string {
	t := figure.Table{Caption: bars.Title, Columns: []string{"", bars.ValueAxis}}
	for i, v := range bars.Values {
		t.Rows = append(t.Rows, []figure.Cell{{Text: bars.Labels[i]}, {Text: figure.Number(v)}})
	}
	return t.Text()
}

// composeTitle returns a title such as "Lost by Acks, MinISR".
func composeTitle(subject string, by []string) string {
	if len(by) == 0 {
		return subject
	}
	return subject + " by " + strings.Join(by, ", ")
}

func showNoData(title string) { showTable(figure.Table{Caption: title + ": no data"}) }
