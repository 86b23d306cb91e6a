package lab

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

type pair[T any] struct{ A, B T }

func TestNameTypeHasNoImportPaths(t *testing.T) {
	assert.Equal(t, "[]lab.pair[lab.tree]", nameType(reflect.TypeFor[[]pair[tree]]()))
	assert.Equal(t, "map[string]time.Duration", nameType(reflect.TypeFor[map[string]time.Duration]()))
}
