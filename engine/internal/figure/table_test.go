package figure

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/testkit/picturetest"
)

// Every table is drawn from these fields. A cell's style and bar follow
// from its text.
func TestTableTextHoldsWhatIsDrawn(t *testing.T) {
	type data struct {
		Caption string
		Columns [2]string
		Rows    [][2]string
	}
	build := func() data {
		return data{"t", [2]string{"a", "b"}, [][2]string{{"1", strings.Repeat("long", 60)}, {"", "2"}}}
	}

	drawn := picturetest.DrawnFields(t, build, func(d data) (string, string) {
		tab := Table{Caption: d.Caption, Columns: d.Columns[:]}
		for _, row := range d.Rows {
			tab.Rows = append(tab.Rows, []Cell{TextCell(row[0]), TextCell(row[1])})
		}
		return tab.HTML(), tab.Text()
	})
	assert.Equal(t, []string{"Caption", "Columns", "Rows"}, drawn)
}
