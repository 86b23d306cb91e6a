package schedule_test

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/schedule"
)

func TestEach(t *testing.T) {
	var mu sync.Mutex
	seen := map[int]bool{}
	two := make(chan struct{}) // closed when two calls are in flight
	assert.NoError(t, schedule.Each(100, 8, func(i int) error {
		mu.Lock()
		seen[i] = true
		if len(seen) == 2 {
			close(two)
		}
		mu.Unlock()
		<-two
		return nil
	}))
	assert.Len(t, seen, 100)

	wrong := errors.New("wrong")
	var begun atomic.Int64
	assert.Equal(t, wrong, schedule.Each(1000, 4, func(i int) error {
		begun.Add(1)
		if i >= 5 {
			return wrong
		}
		return nil
	}))
	assert.LessOrEqual(t, begun.Load(), int64(5+4))
	assert.NoError(t, schedule.Each(0, 4, nil))
}
