package judge

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestRunScriptsReportsAFailureThatDoesNotRecur(t *testing.T) {
	draw := func(rng *rand.Rand) time.Duration { return time.Duration(rng.IntN(100)) }
	for _, failing := range [][]int{{5}, {5, 6}, {5, 8}} {
		runs := 0
		want := ""
		err := runScripts(10, draw, func(script []time.Duration) error {
			runs++
			if !slices.Contains(failing, runs) {
				return nil
			}

			var s story
			for _, event := range script {
				s.tell(event.String())
			}
			failure := fmt.Errorf("run %d fails", runs)
			want = s.verdict(failure).Error()
			return failure
		})
		assert.EqualError(t, err, want)
	}
}
