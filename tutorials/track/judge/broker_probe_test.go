package judge

import (
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
)

var failingCheck = brokerCheck{"fails", func(*brokerHarness) error { return errLost }}

func TestProbesNameAnEarlyClose(t *testing.T) {
	for _, answered := range []int{1, 2, 31} {
		s := newTestHarness(t, func(request int) bool { return request > answered })
		want := fmt.Sprintf("cause: the broker closed the connection after response %d.", answered)
		assert.ErrorContains(t, s.runCheck(failingCheck), want)
	}
}

func TestProbesIgnoreAChanceClose(t *testing.T) {
	var patterns []func(total int) bool // whether a request is dropped
	for n := 2; n < 12; n++ {
		patterns = append(patterns,
			func(total int) bool { return total == n },
			func(total int) bool { return total%n == 0 },
			func(total int) bool { return total%n > 1 },
			seededFailures(uint64(n), float64(n)/15))
	}

	for i, drops := range patterns {
		var mu sync.Mutex
		total := 0
		s := newTestHarness(t, func(int) bool {
			mu.Lock()
			defer mu.Unlock()
			total++
			return drops(total)
		})
		assert.Equal(t, errLost, s.runCheck(failingCheck), "pattern %d", i)
	}
}
