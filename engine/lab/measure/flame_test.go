package measure

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/testkit/picturetest"
)

// sampleFlame has more functions than Text lists at its top, and names that do not fit their boxes.
func sampleFlame() Flame {
	f := Flame{root: frame{name: "all", time: 150}}
	for i := range 15 {
		f.root.callee(fmt.Sprintf("example/log.(*Segment).append%02d", i)).time = 10
	}
	return f
}

func TestFlameTextHoldsWhatIsDrawn(t *testing.T) {
	drawn := picturetest.DrawnFields(t, sampleFlame, func(f Flame) (string, string) {
		return description.ReplaceAllString(f.SVG(), ""), f.Text()
	})
	assert.Equal(t, []string{"root.calls.name", "root.calls.time", "root.name", "root.time"}, drawn)
}

func TestFlameListsNamesThatDoNotFit(t *testing.T) {
	svg := sampleFlame().SVG()
	assert.Contains(t, svg, ">15</text>")
	assert.Contains(t, svg, ">15: log.(*Segment).append14</text>")
}
