package measure

import (
	"encoding/xml"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestBars(t *testing.T) {
	assert.Equal(t, `Lost by Acks, MinISR
                    Lost (records)
acks=1, MinISR=1    1,200
acks=all, MinISR=2  0`, barsText(newBars(newDataset(outcomes), "Lost", []string{"Acks", "MinISR"})))

	assert.Equal(t, "Gap\n       Gap (s)\nrow 0  0.602482\nrow 1  9",
		barsText(newBars(newDataset(outcomes), "Gap", nil)))
	assert.Equal(t, "value\n       value\nrow 0  NaN",
		barsText(newBars(newDataset([]float64{math.NaN()}), "value", nil)))

	assert.Contains(t, panicText(func() { ShowBars(outcomes, "Gaps") }),
		"cannot put Gaps on an axis, because it is a []time.Duration")
	assert.Contains(t, panicText(func() { ShowBars(outcomes, "Acks", "Lost") }), "cannot put Acks on an axis")
	assert.Contains(t, panicText(func() { ShowBars(make([]outcome, 100_000), "Lost") }),
		"100,000 rows; pass at most 100")
}

func TestUserTextStaysText(t *testing.T) {
	type row struct {
		Name string
		Lost int `unit:"<i>&"`
	}
	name := "<script>\"&\x00\x1b[2J\u202e\xff" + strings.Repeat("x", 5000)
	d := newDataset([]row{{name, 1}, {name + "y", 2}})
	bars, lines := newBars(d, "Lost", []string{"Name"}), newLines(d, "Lost", "Lost", []string{"Name"})

	for _, picture := range []string{bars.Horizontal(), lines.SVG(), newTable(d, nil).HTML()} {
		require.NoError(t, xml.Unmarshal([]byte(picture), new(struct{})))
		assert.NotContains(t, picture, "<script")
		assert.NotContains(t, picture, "<i>")
		assert.NotContains(t, picture, "\u202e")
	}
	for _, text := range []string{barsText(bars), lines.Text(), newTable(d, nil).Text()} {
		assert.NotContains(t, text, "\x1b")
	}
	assert.NotEqual(t, bars.Labels[0], bars.Labels[1])
}

func ExampleShowBars() {
	type result struct {
		Fault string
		Lost  int `unit:"records"`
	}
	ShowBars([]result{{"cut", 21}, {"kill", 1}}, "Lost", "Fault")
	ShowBars([]result{}, "Lost", "Fault")
	// Output:
	// Lost by Fault
	//       Lost (records)
	// cut   21
	// kill  1
	// Lost by Fault: no data
}
