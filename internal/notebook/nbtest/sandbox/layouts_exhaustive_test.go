//go:build exhaustive

package sandbox

import (
	"maps"
	"slices"
	"testing"
)

func TestEveryLayout(t *testing.T) {
	testLayouts(t, slices.Sorted(maps.Keys(layoutLarge))...)
}
