package lab_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/lab"
)

func TestAllocatedIncludesFreedMemory(t *testing.T) {
	n := 0
	bytes := lab.Allocated(func() {
		for range 10 {
			n += len(make([]byte, 1<<20+n))
		}
	})
	assert.Greater(t, bytes, 10<<20)
	assert.Less(t, lab.Allocated(func() {}), 1<<20)
}
