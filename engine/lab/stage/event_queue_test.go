package stage

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestEventQueueEqualsASortedList(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var queue eventQueue
	var list []event
	var now time.Duration

	for order := 1; order <= 2000 || len(list) > 0; {
		if order <= 2000 && (len(list) == 0 || random.N(9) < 5) {
			delay := []time.Duration{0, 0, 0, 1, 2, 50, -1}[random.N(7)]
			queue.add(now, delay, nil)
			list = append(list, event{at: now + delay, order: order})
			slices.SortStableFunc(list, func(a, b event) int { return cmp.Compare(a.at, b.at) })
			order++
			continue
		}

		require.Equal(t, list[0], queue.take())
		now, list = max(now, list[0].at), list[1:]
	}
	require.Nil(t, queue.first())
}
