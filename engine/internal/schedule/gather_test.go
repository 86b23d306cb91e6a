package schedule_test

import (
	"io"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/schedule"
)

func TestGatherKeepsTheOrderOfItsItems(t *testing.T) {
	answers := map[string]func(int, error){}
	calls := 0
	schedule.Gather([]string{"a", "b", "c"}, func(item string, answer func(int, error)) {
		answers[item] = answer
	}, func(values []int, errs []error) {
		calls++
		assert.Equal(t, []int{1, 2, 3}, values)
		assert.Equal(t, []error{nil, io.EOF, nil}, errs)
	})

	answers["c"](3, nil)
	answers["b"](2, io.EOF)
	assert.Zero(t, calls)

	answers["a"](1, nil)
	assert.Equal(t, 1, calls)
}

func TestGatherWithoutItemsEndsAtOnce(t *testing.T) {
	calls := 0
	schedule.Gather[string](nil, nil, func([]int, []error) { calls++ })
	assert.Equal(t, 1, calls)
}
